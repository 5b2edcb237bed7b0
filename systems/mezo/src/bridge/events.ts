/**
 * The bridge's locks (deposits on Ethereum, its `AssetsLocked` events), in order and without a gap.
 *
 * Invariant: the sequence numbers of the kept events are consecutive. So a range of numbers is a slice of the array,
 * and a missing log is noticed when the next one arrives.
 */
import { MezoError } from "../errors.ts";

export interface LockedEvent {
  readonly sequence: bigint;
  /** 20 bytes in hex without 0x. */
  readonly recipient: string;
  readonly amount: bigint;
  readonly block: number;
  readonly transaction?: string;
  /** The block's time in seconds since 1970. Not all nodes tell it. */
  readonly time?: number;
}

/** The maximum number of events to keep: some 100 MB, and less than a month at a thousand locks per hour. */
const MAX_KEPT = 500_000;

export class LockedEvents {
  readonly #maxKept: number;
  #events: LockedEvent[] = [];

  constructor(maxKept = MAX_KEPT) {
    this.#maxKept = maxKept;
  }

  get size(): number {
    return this.#events.length;
  }

  get first(): LockedEvent | undefined {
    return this.#events[0];
  }

  get last(): LockedEvent | undefined {
    return this.#events.at(-1);
  }

  /**
   * Adds new events. Events that are already known may be passed again. Adds all or none, and returns how many were
   * new. Throws MezoError `invalid` if there is a gap, or if a known number now belongs to another event.
   */
  add(events: readonly LockedEvent[]): number {
    const sorted = [...events].sort((a, b) => (a.sequence < b.sequence ? -1 : 1));
    const fresh: LockedEvent[] = [];
    let last = this.last;
    for (const event of sorted) {
      const known = this.#at(event.sequence) ?? (last?.sequence === event.sequence ? last : undefined);
      if (known) {
        if (!isSame(known, event))
          throw new MezoError(
            "invalid",
            `The Ethereum node reports two different locks with the number ${event.sequence}.`,
          );
      } else if (last && event.sequence > last.sequence + 1n) {
        throw new MezoError(
          "invalid",
          `The Ethereum node left out locks: number ${event.sequence} follows ${last.sequence}.`,
        );
      } else if (!last || event.sequence > last.sequence) {
        fresh.push(event);
        last = event;
      }
      // Otherwise the event is older than all kept ones.
    }
    for (const event of fresh) this.#events.push(event);
    // Remove a tenth at once. Otherwise every new event would copy the whole array.
    if (this.#events.length > this.#maxKept * 1.1) this.#events = this.#events.slice(-this.#maxKept);
    return fresh.length;
  }

  /**
   * Adds events from before the first known one. Adds all or none. Throws MezoError `invalid` if there is a gap. The
   * limit does not apply until newer events arrive, because somebody needs the old ones.
   */
  addOlder(events: readonly LockedEvent[]): void {
    const [first, ...rest] = this.#events;
    const older = new LockedEvents();
    older.add(first ? [...events.filter(({ sequence }) => sequence < first.sequence), first] : events);
    this.#events = [...older.#events, ...rest];
  }

  /** Returns the events from number `start` on and before `end`, at most `limit`. */
  range(start: bigint | undefined, end: bigint | undefined, limit: number): readonly LockedEvent[] {
    const [first] = this.#events;
    if (!first) return [];
    const index = (sequence: bigint): number => Number(clamp(sequence - first.sequence, BigInt(this.#events.length)));
    const from = start === undefined ? 0 : index(start);
    const to = end === undefined ? this.#events.length : index(end);
    return this.#events.slice(from, Math.min(to, from + limit));
  }

  /** Returns the events of the transaction with this hash, in lower case. */
  inTransaction(hash: string): readonly LockedEvent[] {
    return this.#events.filter(({ transaction }) => transaction === hash);
  }

  #at(sequence: bigint): LockedEvent | undefined {
    const [first] = this.#events;
    return first && sequence >= first.sequence ? this.#events[Number(sequence - first.sequence)] : undefined;
  }
}

const clamp = (value: bigint, max: bigint): bigint => (value < 0n ? 0n : value > max ? max : value);

const isSame = (a: LockedEvent, b: LockedEvent): boolean =>
  a.recipient === b.recipient && a.amount === b.amount && a.block === b.block;
