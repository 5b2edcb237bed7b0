/**
 * Tells the core of every renewal of the Lease that the election sees. Only by knowing the newest one can it recognize
 * an older copy in the Lease's place. The disk remembers it only now and then, since a write of the meta file holds up
 * what follows it.
 */
import type { Input } from "../core/types.ts";
import type { LogClock } from "../options.ts";
import type { Arbiter } from "../types.ts";
import { PrimaryWatch, type WatchedCore } from "./primary-watch.ts";

const KEEP_MS = 30_000;

export class LeaseWatch {
  readonly #arbiter: Pick<Arbiter, "observed">;
  readonly #clock: Pick<LogClock, "now">;
  readonly #primary: PrimaryWatch;
  readonly #submit: (input: Input) => void;
  #seen: Arbiter["observed"];
  #keptAt = -Infinity;

  constructor(
    arbiter: Pick<Arbiter, "observed" | "takeEarly">,
    clock: Pick<LogClock, "now">,
    submit: (input: Input) => void,
    core: WatchedCore,
  ) {
    this.#primary = new PrimaryWatch(core, arbiter, clock);
    this.#arbiter = arbiter;
    this.#clock = clock;
    this.#submit = submit;
  }

  check(): void {
    this.#primary.check();
    const { observed } = this.#arbiter;
    if (observed === this.#seen) return;
    this.#seen = observed;
    const now = this.#clock.now();
    const isKept = now - this.#keptAt >= KEEP_MS;
    if (isKept) this.#keptAt = now;
    this.#submit({ type: "lease", observed, isKept });
  }
}
