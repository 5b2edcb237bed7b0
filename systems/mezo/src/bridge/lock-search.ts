/**
 * Searches Ethereum's logs, newest first, for the locks (deposits) that the contract's `sequence()` has counted. An
 * empty answer proves nothing: one URL may belong to several nodes, and one that lags returns no logs for blocks that
 * it does not have yet. So a search ends only when all sequence numbers are found.
 */
import { MezoError } from "../errors.ts";
import type { LockedEvent } from "./events.ts";
import type { LogRanges } from "./log-ranges.ts";
import { lockedEvents } from "./logs.ts";

/** After this many blocks without a lock, a search starts again and goes four times as far. */
const FIRST_DEPTH = 4096;

export interface SearchOptions {
  readonly ranges: LogRanges;
  readonly bridge: string;
  /** The number of the newest lock to find. */
  readonly sequence: bigint;
  /** The range of blocks to search, inclusive. */
  readonly lowestBlock: number;
  readonly highestBlock: number;
}

export class LockSearch {
  readonly #options: SearchOptions;
  #nextSequence: bigint;
  /** Where a pass that has missed `nextSequence` starts again: the block of the last lock found. */
  #restartBlock: number;
  #cursor: number;
  #maxDepth = FIRST_DEPTH;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#nextSequence = options.sequence;
    this.#restartBlock = this.#cursor = options.highestBlock;
  }

  /** The sequence number of the newest lock that was not found yet. */
  get nextSequence(): bigint {
    return this.#nextSequence;
  }

  /** The newest block that the next request covers. */
  get cursor(): number {
    return this.#cursor;
  }

  /**
   * Makes one request. Resolves with the next locks, newest first, without a gap and not below
   * `lowestSequence`. Rejects with MezoError `invalid` if the node has omitted `nextSequence`; the next call looks
   * for it again.
   */
  async next(lowestSequence: bigint, signal: AbortSignal): Promise<readonly LockedEvent[]> {
    const { ranges, bridge, lowestBlock } = this.#options;
    const to = this.#cursor;
    const { from, answer } = await ranges.readBackwards(Math.min(lowestBlock, to), to, signal);
    const remaining = lockedEvents(answer, bridge, from, to).filter(({ sequence }) => sequence <= this.#nextSequence);
    const bySequence = new Map(remaining.map((event) => [event.sequence, event]));
    const found: LockedEvent[] = [];
    for (
      let event = bySequence.get(this.#nextSequence);
      event && event.sequence >= lowestSequence;
      event = bySequence.get(this.#nextSequence)
    ) {
      found.push(event);
      this.#nextSequence--;
      this.#restartBlock = event.block;
      this.#maxDepth = FIRST_DEPTH;
    }
    const hasPassedNextLock = from <= lowestBlock || remaining.length > found.length;
    const isTooDeep = this.#restartBlock - from >= this.#maxDepth && found.length === 0;
    if (isTooDeep) this.#maxDepth *= 4;
    this.#cursor = hasPassedNextLock || isTooDeep ? this.#restartBlock : from - 1;
    if (!hasPassedNextLock || found.length > 0) return found;
    // Some providers silently truncate a long answer.
    if (remaining.length > 0) ranges.shrink(to + 1 - from);
    throw new MezoError(
      "invalid",
      `The Ethereum node left out lock ${this.#nextSequence}, which the contract has counted. It lags behind, or has deleted old logs. If this lasts, use another node.`,
    );
  }
}
