/**
 * Decides which peer to ask for an announced transaction. Pure.
 *
 * Only one peer is asked at a time. If it does not deliver in time, the next peer that announced the transaction is
 * asked. So nobody can hold back a payment by announcing it first.
 */
export interface RequestTiming {
  readonly answerMs: number;
  /** How many announcements to remember per peer. Further ones are ignored. */
  readonly perPeer: number;
  /** How many peers to remember per transaction. */
  readonly perTransaction: number;
}

const REQUEST_TIMING: RequestTiming = { answerMs: 30_000, perPeer: 5000, perTransaction: 8 };

export interface Announcement {
  readonly key: string;
  readonly type: number;
  readonly hash: Buffer;
}

interface TrackedAnnouncement {
  readonly item: Announcement;
  readonly candidates: number[];
  asked: { readonly peer: number; readonly sinceMs: number } | undefined;
}

export class TransactionRequests {
  readonly #timing: RequestTiming;
  readonly #tracked = new Map<string, TrackedAnnouncement>();
  readonly #countOf = new Map<number, number>();

  constructor(timing: RequestTiming = REQUEST_TIMING) {
    this.#timing = timing;
  }

  get size(): number {
    return this.#tracked.size;
  }

  /** Returns false if the announcement was ignored, because a limit is reached or it is already known. */
  announced(item: Announcement, peer: number): boolean {
    const count = this.#countOf.get(peer) ?? 0;
    if (count >= this.#timing.perPeer) return false;
    const tracked = this.#tracked.get(item.key) ?? { item, candidates: [], asked: undefined };
    const isFull = tracked.candidates.length >= this.#timing.perTransaction;
    if (isFull || tracked.candidates.includes(peer) || tracked.asked?.peer === peer) return false;
    tracked.candidates.push(peer);
    this.#tracked.set(item.key, tracked);
    this.#countOf.set(peer, count + 1);
    return true;
  }

  /** Returns which transactions to request now, by peer. */
  plan(nowMs: number): ReadonlyMap<number, readonly Announcement[]> {
    const plan = new Map<number, Announcement[]>();
    for (const [key, tracked] of this.#tracked) {
      if (tracked.asked !== undefined && nowMs - tracked.asked.sinceMs < this.#timing.answerMs) continue;
      this.#release(tracked);
      const peer = tracked.candidates.shift();
      if (peer === undefined) {
        this.#tracked.delete(key);
        continue;
      }
      tracked.asked = { peer, sinceMs: nowMs };
      const items = plan.get(peer);
      if (items) items.push(tracked.item);
      else plan.set(peer, [tracked.item]);
    }
    return plan;
  }

  /** The transaction arrived, is known from elsewhere, or is no longer wanted. */
  settled(key: string): void {
    const tracked = this.#tracked.get(key);
    if (tracked === undefined) return;
    this.#release(tracked);
    for (const peer of tracked.candidates) this.#count(peer, -1);
    this.#tracked.delete(key);
  }

  /** The peer does not have the transaction. The next call of `plan` asks another peer. */
  refused(key: string, peer: number): void {
    const tracked = this.#tracked.get(key);
    if (tracked?.asked?.peer === peer) this.#release(tracked);
  }

  remove(peer: number): void {
    for (const tracked of this.#tracked.values()) {
      const at = tracked.candidates.indexOf(peer);
      if (at >= 0) tracked.candidates.splice(at, 1);
      if (tracked.asked?.peer === peer) tracked.asked = undefined;
    }
    this.#countOf.delete(peer);
  }

  #release(tracked: TrackedAnnouncement): void {
    if (tracked.asked !== undefined) this.#count(tracked.asked.peer, -1);
    tracked.asked = undefined;
  }

  #count(peer: number, change: number): void {
    const count = (this.#countOf.get(peer) ?? 0) + change;
    if (count > 0) this.#countOf.set(peer, count);
    else this.#countOf.delete(peer);
  }
}
