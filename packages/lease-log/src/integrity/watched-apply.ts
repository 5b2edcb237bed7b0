/**
 * Every call of the state machine's `apply` passes through here. This ends a batch where a digest is due, empties skipped
 * entries, and finds the entry that throws, hangs or crashes.
 *
 * Such an entry is already in the log at the next start. So only entries from before the start are noted in a file
 * (apply-marker.ts), and new writes cost nothing. A batch that has failed is applied one by one by the next process, and
 * not by this one, whose state may hold half of an entry.
 */
import { messageOf } from "@coracle/base";
import type { DigestRequests } from "@coracle/base/integrity";
import { LeaseLogError } from "../errors.ts";
import type { Entry, Position, StateMachine } from "../types.ts";
import { ApplyMarker, type Suspects } from "./apply-marker.ts";

const MAX_CRASHES = 3;
const EMPTY = new Uint8Array(0);

export interface ApplyFailure {
  readonly first: Position;
  readonly count: number;
  /** Whether the next process will know of it. */
  readonly isNoted: boolean;
  /** Whether an earlier process has failed there, too. */
  readonly isRepeated: boolean;
}

interface Dependencies {
  readonly dir: string;
  readonly stateMachine: Pick<StateMachine, "applied" | "apply" | "backpressure">;
  readonly digests: Pick<DigestRequests, "stopIndex" | "applied">;
  readonly lastAtStart: number;
  isSkipped(entry: Position): boolean;
  /** Entries after this one must wait. */
  maxIndex(): number;
}

export const formatEntry = ({ epoch, index }: Position): string => `${epoch}:${index}`;

export const describeFailure = ({ first, count }: ApplyFailure): string =>
  `${count === 1 ? "entry" : `one of ${count} entries from`} ${formatEntry(first)} can't be applied`;

export class WatchedApply {
  /** What the last process left. */
  readonly suspects: Suspects;
  failure: ApplyFailure | undefined;
  readonly #deps: Dependencies;
  readonly #marker: ApplyMarker;

  constructor(deps: Dependencies) {
    this.#deps = deps;
    this.#marker = new ApplyMarker(deps.dir);
    this.suspects = this.#marker.read() ?? { from: 0, to: 0, crashes: 0 };
  }

  applied(): Position {
    return this.#deps.stateMachine.applied();
  }

  backpressure(): Promise<unknown> | undefined {
    return this.#deps.stateMachine.backpressure?.();
  }

  /**
   * May apply only the first entries. With `mayGoOn`, it applies them one by one, and asks after each. Entries from
   * before the start must be applied in that way. Throws LeaseLogError `failed`.
   */
  apply(entries: readonly Entry[], mayGoOn?: () => boolean): readonly unknown[] {
    const results: (readonly unknown[])[] = [];
    for (let done = 0; done < entries.length;) {
      const { index } = entries[done] as Entry;
      const count = Math.min(mayGoOn ? 1 : entries.length - done, this.#batchEnd(index) - index + 1);
      if (count <= 0) break;
      results.push(this.#applyBatch(count === entries.length ? entries : entries.slice(done, done + count)));
      const applied = this.applied().index;
      this.#deps.digests.applied(applied);
      done += count;
      if (applied < index + count - 1 || (done < entries.length && mayGoOn?.() === false)) break;
    }
    this.#marker.clear();
    return results.length === 1 ? (results[0] as readonly unknown[]) : results.flat();
  }

  #batchEnd(first: number): number {
    return Math.min(Math.max(first, this.#deps.digests.stopIndex), this.#deps.maxIndex());
  }

  #applyBatch(batch: readonly Entry[]): readonly unknown[] {
    const { stateMachine, lastAtStart, isSkipped } = this.#deps;
    const first = batch[0] as Entry;
    const { suspects } = this;
    if (first.index <= lastAtStart && first.index >= suspects.from) {
      const isSame = first.index === suspects.from && first.index === suspects.to && !isSkipped(first);
      const crashes = isSame ? suspects.crashes : 0;
      // The next process tries once more: it may be of a newer version, or have more memory.
      if (crashes >= MAX_CRASHES) throw this.#fail(batch, crashes - 1, "the process crashed or hung in it repeatedly");
      this.#note(batch, crashes + 1);
    }
    try {
      if (!batch.some(isSkipped)) return stateMachine.apply(batch);
      return stateMachine.apply(batch.map((entry) => (isSkipped(entry) ? { ...entry, command: EMPTY } : entry)));
    } catch (cause) {
      throw this.#fail(batch, 0, cause);
    }
  }

  #note(batch: readonly Entry[], crashes: number): void {
    const from = (batch[0] as Entry).index;
    this.#marker.write({ from, to: from + batch.length - 1, crashes });
  }

  #fail(batch: readonly Entry[], crashes: number, cause: unknown): LeaseLogError {
    const { epoch, index } = batch[0] as Entry;
    this.#note(batch, crashes);
    this.#marker.close();
    const isNoted = this.#marker.read()?.from === index;
    const isRepeated = this.suspects.from <= index && index <= this.suspects.to;
    this.failure = { first: { epoch, index }, count: batch.length, isNoted, isRepeated };
    return new LeaseLogError("failed", `${describeFailure(this.failure)}: ${messageOf(cause)}`, { cause });
  }
}
