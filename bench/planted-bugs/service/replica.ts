/** A member's data: its log, and the state that the committed part of the log has led to. */
import { type Entry, Log, type Position, type Snapshot } from "./log.ts";
import { State } from "./state.ts";

const SNAPSHOT_EVERY = 300;

/** Has entries that follow `previous`. If the follower's log is no prefix of the leader's, it has the whole log. */
export interface Append {
  readonly type: "append";
  readonly term: number;
  readonly leader: string;
  readonly previous: Position | Snapshot;
  readonly entries: readonly Entry[];
  readonly committed: number;
}

export class Replica {
  readonly log: Log;
  state: State;
  applied: number;
  #snapshotDue: number;

  constructor(file: string) {
    this.log = new Log(file);
    this.state = new State(this.log.snapshot);
    this.applied = this.log.snapshot.index;
    this.#snapshotDue = this.log.last.index + SNAPSHOT_EVERY;
  }

  /** Returns whether the log now has all that the leader had when it sent this. */
  accept({ term, previous, entries, committed }: Append): boolean {
    const { last } = this.log;
    const end = (entries.at(-1) ?? previous).index;
    if ("values" in previous) {
      // A delayed message must not take back entries that this leader has sent since.
      if (last.term === term && last.index >= end) return true;
      this.log.replace(previous, entries);
      [this.state, this.applied] = [new State(previous), previous.index];
    } else if (last.index === previous.index && last.term === previous.term) this.log.append(entries);
    else return false;
    this.commit(committed);
    return true;
  }

  commit(upTo: number, onResult?: (index: number, result: string | undefined) => void): void {
    for (const { index, term, command } of this.log.after(this.applied)) {
      if (index > upTo) return;
      const result = command && this.state.apply(command);
      this.applied = index;
      onResult?.(index, result);
      if (index < this.#snapshotDue) continue;
      this.log.replace({ index, term, ...this.state.takeImage() }, this.log.after(index));
      this.#snapshotDue = index + SNAPSHOT_EVERY;
    }
  }
}
