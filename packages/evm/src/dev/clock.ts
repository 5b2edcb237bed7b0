import { EvmError } from "../errors.ts";

/**
 * Determines the time of the next block, in seconds since 1970. Users of a development chain can change the clock, but
 * each block must be later than its parent.
 */
export class BlockClock {
  readonly #now: () => bigint;
  #offset = 0n;
  #next: bigint | undefined;
  #interval: bigint | undefined;

  constructor(now: () => bigint) {
    this.#now = now;
  }

  /** Returns the time of the next block after one with the time `parent`. */
  peek(parent: bigint): bigint {
    if (this.#next !== undefined) return this.#next;
    if (this.#interval !== undefined) return parent + (this.#interval || 1n);
    const now = this.#now() + this.#offset;
    return now > parent ? now : parent + 1n;
  }

  /** Like `peek`, but consumes the time from `setNext`. The clock then continues from that time. */
  take(parent: bigint): bigint {
    const time = this.peek(parent);
    if (this.#next !== undefined) this.#offset = this.#next - this.#now();
    this.#next = undefined;
    return time;
  }

  /** Moves the clock forward. Returns how far it is ahead of the real time. */
  increase(seconds: bigint): bigint {
    this.#offset += seconds;
    return this.#offset;
  }

  /** Lets this much time pass before the next block, unless its time was set. */
  wait(seconds: bigint, parent: bigint): void {
    this.catchUp(parent);
    this.#next ??= this.#now() + this.#offset + seconds;
  }

  /** Advances the clock to the head's timestamp if that is later, as after mining several blocks in a second. */
  catchUp(parent: bigint): void {
    if (this.#now() + this.#offset < parent) this.set(parent);
    if (this.#next !== undefined && this.#next <= parent) this.#next = undefined;
  }

  set(time: bigint): void {
    this.#offset = time - this.#now();
  }

  /** Sets the time of the next block only. */
  setNext(time: bigint, parent: bigint): void {
    if (time <= parent)
      throw new EvmError(
        "malformed",
        `Timestamp ${time} is not after that of the latest block, ${parent}. Give a later one.`,
      );
    this.#next = time;
  }

  /** Sets a fixed interval between blocks. If undefined, blocks get the current time. */
  setInterval(seconds: bigint | undefined): void {
    this.#interval = seconds;
  }

  /** The clock's state, for snapshots. */
  get state(): ClockState {
    return { offset: this.#offset, next: this.#next, interval: this.#interval };
  }

  restore({ offset, next, interval }: ClockState): void {
    this.#offset = offset;
    this.#next = next;
    this.#interval = interval;
  }
}

export interface ClockState {
  readonly offset: bigint;
  readonly next: bigint | undefined;
  readonly interval: bigint | undefined;
}
