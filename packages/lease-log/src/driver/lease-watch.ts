/**
 * Reports each observed renewal of the Lease to the protocol, which needs the newest one to detect a rolled-back Lease.
 * It is persisted at most every 30 seconds, since a write of the meta file delays the effects after it.
 */
import type { Input } from "../core/types.ts";
import type { LogClock } from "../options.ts";
import type { LeaderElection } from "../types.ts";
import { PrimaryWatch, type WatchedCore } from "./primary-watch.ts";

const PERSIST_INTERVAL_MS = 30_000;

export class LeaseWatch {
  readonly #election: Pick<LeaderElection, "observed">;
  readonly #clock: Pick<LogClock, "now">;
  readonly #primary: PrimaryWatch;
  readonly #submit: (input: Input) => void;
  #seen: LeaderElection["observed"];
  #persistedAt = -Infinity;

  constructor(
    election: Pick<LeaderElection, "observed" | "takeEarly">,
    clock: Pick<LogClock, "now">,
    submit: (input: Input) => void,
    core: WatchedCore,
  ) {
    this.#primary = new PrimaryWatch(core, election, clock);
    this.#election = election;
    this.#clock = clock;
    this.#submit = submit;
  }

  check(): void {
    this.#primary.check();
    const { observed } = this.#election;
    if (observed === this.#seen) return;
    this.#seen = observed;
    const now = this.#clock.now();
    const shouldPersist = now - this.#persistedAt >= PERSIST_INTERVAL_MS;
    if (shouldPersist) this.#persistedAt = now;
    this.#submit({ type: "lease", observed, shouldPersist });
  }
}
