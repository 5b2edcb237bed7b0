/** Serves applied entries to a reader outside the group, and remembers which of them it still needs. */
import type { Core } from "../core/core.ts";
import type { Position } from "../core/types.ts";
import type { CommittedLog, Entry } from "../types.ts";
import type { Applier } from "./applier.ts";

/**
 * Long enough for the reader's pod to be replaced.
 * @limit backups: how long whitewater's members keep their log for a disconnected backup agent | the archive may get a
 * gap. You can't restore to a time within the gap. The agent then takes a new base backup
 */
const HOLD_MS = 300_000;
/** A reader that restarts goes back to what it had stored, so its positions of the last two such periods count. */
const PERIOD_MS = 2000;

export class LogReader implements CommittedLog {
  readonly #core: Core;
  readonly #applier: Applier;
  readonly #now: () => number;
  #period = { startedAt: -Infinity, lowest: Infinity, lowestBefore: Infinity };

  constructor(core: Core, applier: Applier, now: () => number) {
    this.#core = core;
    this.#applier = applier;
    this.#now = now;
  }

  /** The index after which the reader needs the log; Infinity if there is no reader. */
  get neededAfter(): number {
    const { startedAt, lowest, lowestBefore } = this.#period;
    return this.#now() - startedAt < HOLD_MS ? Math.min(lowest, lowestBefore) : Infinity;
  }

  termAt(index: number): number | undefined {
    return index <= this.#core.commit ? this.#core.termAt(index) : undefined;
  }

  read({ index, term }: Position, maxBytes: number): readonly Entry[] | undefined {
    if (this.termAt(index) !== term) return undefined;
    const { applied, toEntry } = this.#applier;
    return index < applied ? this.#core.entries(index + 1, applied, maxBytes).map(toEntry) : [];
  }

  keepAfter(index: number): void {
    if (index < this.#core.base.index) return;
    const { startedAt, lowest } = this.#period;
    if (this.#now() - startedAt < PERIOD_MS) this.#period.lowest = Math.min(lowest, index);
    else this.#period = { startedAt: this.#now(), lowest: index, lowestBefore: lowest };
  }
}
