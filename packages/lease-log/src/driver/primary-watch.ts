/** For fast failover: tells the election when it may take the Lease early, and wakes it if the primary is silent. */
import type { Core } from "../core/core.ts";
import type { LogClock } from "../options.ts";
import type { EarlyTakeoverRules, LeaderElection } from "../types.ts";

/** How often to wake the election again, in case its read of the Lease failed or was stale. */
const WAKE_MS = 500;

export type WatchedCore = Pick<Core, "isPrimarySilent" | "mayTakeEarly" | "isUndisputed">;

export class PrimaryWatch {
  readonly #core: WatchedCore;
  readonly #election: Pick<LeaderElection, "takeEarly">;
  readonly #clock: Pick<LogClock, "now">;
  readonly #rules: EarlyTakeoverRules;
  #wokenAt = -Infinity;

  constructor(core: WatchedCore, election: Pick<LeaderElection, "takeEarly">, clock: Pick<LogClock, "now">) {
    this.#core = core;
    this.#election = election;
    this.#clock = clock;
    this.#rules = {
      mayTake: (record) => core.mayTakeEarly(record, clock.now()),
      isUndisputed: (sinceMs) => core.isUndisputed(sinceMs, clock.now()),
    };
    election.takeEarly?.(this.#rules);
  }

  check(): void {
    const now = this.#clock.now();
    if (!this.#core.isPrimarySilent(now)) this.#wokenAt = -Infinity;
    else if (now - this.#wokenAt >= WAKE_MS) {
      this.#wokenAt = now;
      this.#election.takeEarly?.(this.#rules);
    }
  }
}
