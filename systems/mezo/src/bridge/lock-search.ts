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
  readonly floor: number;
  readonly top: number;
}

export class LockSearch {
  readonly #options: SearchOptions;
  #nextSequence: bigint;
  #top: number;
  #cursor: number;
  #depth = FIRST_DEPTH;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#nextSequence = options.sequence;
    this.#top = this.#cursor = options.top;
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
   * Makes one request. Resolves with the next locks, newest first, without a gap and not below sequence number
   * `lowest`. Rejects with MezoError `invalid` if the node has omitted `nextSequence`; the next call looks for it
   * again.
   */
  async next(lowest: bigint, signal: AbortSignal): Promise<readonly LockedEvent[]> {
    const { ranges, bridge, floor } = this.#options;
    const to = this.#cursor;
    const { from, answer } = await ranges.back(Math.min(floor, to), to, signal);
    const older = lockedEvents(answer, bridge, from, to).filter(({ sequence }) => sequence <= this.#nextSequence);
    const byNumber = new Map(older.map((event) => [event.sequence, event]));
    const found: LockedEvent[] = [];
    for (
      let event = byNumber.get(this.#nextSequence);
      event && event.sequence >= lowest;
      event = byNumber.get(this.#nextSequence)
    ) {
      found.push(event);
      this.#nextSequence--;
      this.#top = event.block;
      this.#depth = FIRST_DEPTH;
    }
    const isPassed = from <= floor || older.length > found.length;
    const isTooDeep = this.#top - from >= this.#depth && found.length === 0;
    if (isTooDeep) this.#depth *= 4;
    this.#cursor = isPassed || isTooDeep ? this.#top : from - 1;
    if (!isPassed || found.length > 0) return found;
    // Some providers silently truncate a long answer.
    if (older.length > 0) ranges.shrink(to + 1 - from);
    throw new MezoError(
      "invalid",
      `The Ethereum node left out lock ${this.#nextSequence}, which the contract has counted. It lags behind, or has deleted old logs. If this lasts, use another node.`,
    );
  }
}
