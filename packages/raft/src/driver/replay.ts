/** Rebuilds the log from its records, oldest first. The simulator's disks use this, too. */
import type { HardState, LogEntry, RestoredState, SnapshotMeta } from "../core/types.ts";

/** Holds exactly one of the three. Entries replace everything from their first index on; a base replaces everything. */
export interface LogRecord {
  readonly hardState?: HardState;
  readonly entries?: readonly LogEntry[];
  readonly base?: SnapshotMeta;
}

export class LogReplay {
  #hardState: HardState = { term: 0, vote: undefined };
  #base: SnapshotMeta | undefined;
  #entries: LogEntry[] = [];

  /** Throws RangeError if entries before these are missing. */
  add({ hardState, entries, base }: LogRecord): void {
    if (hardState) this.#hardState = { term: hardState.term, vote: hardState.vote };
    if (base) {
      this.#base = base;
      this.#entries = [];
    }
    if (entries?.[0]) this.#append(entries, entries[0].index);
  }

  #append(entries: readonly LogEntry[], first: number): void {
    // If segments were dropped, the first entries found may have any index.
    const start = this.#entries[0]?.index ?? (this.#base ? this.#base.index + 1 : first);
    const kept = Math.max(0, first - start);
    if (kept > this.#entries.length) throw new RangeError(`entries before ${first} are missing`);
    this.#entries.length = kept;
    for (const entry of entries) this.#entries.push(entry);
  }

  /**
   * Returns the log after `snapshot`, which is the current state. If the log does not contain the snapshot's position,
   * the snapshot was installed but the log's record of that did not reach the disk. The whole log is then discarded, as
   * in figure 13 of the Raft paper. Throws RangeError if entries between snapshot and log are missing.
   */
  result(snapshot: SnapshotMeta): RestoredState & { readonly isLogDiscarded: boolean } {
    const { index, term } = snapshot;
    const first = this.#entries[0]?.index ?? (this.#base?.index ?? index) + 1;
    if (first > index + 1) throw new RangeError(`the log begins at ${first}, but the snapshot ends at ${index}`);
    const termInLog = this.#termAt(index, first);
    // If the beginning of the log was dropped, the term right before it is unknown. That is fine: it was dropped
    // because the snapshot covers it.
    const isContiguous = termInLog === term || (termInLog === undefined && index === first - 1);
    const entries = isContiguous ? this.#entries.slice(index + 1 - first) : [];
    const isLogDiscarded = !isContiguous && (this.#entries.length > 0 || this.#base !== undefined);
    // The member entered the snapshot's term before installing it. It did not vote in that term, or the vote
    // would be recorded here.
    const hardState = this.#hardState.term < term ? { term, vote: undefined } : this.#hardState;
    return { hardState, base: snapshot, entries, applied: index, isLogDiscarded };
  }

  #termAt(index: number, first: number): number | undefined {
    return index === this.#base?.index && index === first - 1 ? this.#base.term : this.#entries[index - first]?.term;
  }
}
