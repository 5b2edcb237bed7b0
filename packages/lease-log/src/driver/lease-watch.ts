/**
 * Reports each observed renewal of the Lease to the protocol, which needs the newest one to detect a rolled-back Lease.
 * It is persisted only now and then, since a write of the meta file delays the effects after it.
 */
import type { Input } from "../core/types.ts";
import type { LogClock } from "../options.ts";
import type { LeaderElection } from "../types.ts";
import { PrimaryWatch, type WatchedCore } from "./primary-watch.ts";

const KEEP_MS = 30_000;

export class LeaseWatch {
  readonly #arbiter: Pick<LeaderElection, "observed">;
  readonly #clock: Pick<LogClock, "now">;
  readonly #primary: PrimaryWatch;
  readonly #submit: (input: Input) => void;
  #seen: LeaderElection["observed"];
  #keptAt = -Infinity;

  constructor(
    election: Pick<LeaderElection, "observed" | "takeEarly">,
    clock: Pick<LogClock, "now">,
    submit: (input: Input) => void,
    core: WatchedCore,
  ) {
    this.#primary = new PrimaryWatch(core, election, clock);
    this.#arbiter = election;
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
