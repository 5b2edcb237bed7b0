import { type Entry, type PoolTransaction, tipAt } from "./entry.ts";
import { Heap } from "./heap.ts";
import type { SenderQueue } from "./sender.ts";

interface Candidate<T extends PoolTransaction> {
  readonly sender: SenderQueue<T>;
  readonly last: Entry<T>;
  readonly isPending: boolean;
  readonly effectiveTip: bigint;
}

/**
 * Chooses the transaction to drop when the pool is full. Only the last transaction of each sender is considered, so
 * that no gap arises. Queued transactions (behind a nonce gap) go first, then those that pay the least. Among equals,
 * the latest goes first.
 */
export class EvictionQueue<T extends PoolTransaction> {
  readonly baseFee: bigint;
  /** May contain outdated candidates. They are dropped when they come up, because every change adds a new candidate. */
  #heap = new Heap<Candidate<T>>(isWorse);
  readonly #senders: ReadonlyMap<string, SenderQueue<T>>;

  constructor(senders: ReadonlyMap<string, SenderQueue<T>>, baseFee: bigint) {
    this.#senders = senders;
    this.baseFee = baseFee;
    for (const sender of senders.values()) this.changed(sender);
  }

  /** Call this for every sender whose transactions have changed. */
  changed(sender: SenderQueue<T>): void {
    if (this.#heap.size > 2 * this.#senders.size + 64) {
      this.#heap = new Heap(isWorse);
      for (const other of this.#senders.values()) if (other !== sender) this.changed(other);
    }
    const candidate = this.#candidate(sender);
    if (candidate) this.#heap.push(candidate);
  }

  worst(): Entry<T> | undefined {
    for (;;) {
      const first = this.#heap.peek();
      if (!first) return undefined;
      const now = this.#candidate(first.sender);
      if (now?.last === first.last && now.isPending === first.isPending && now.effectiveTip === first.effectiveTip)
        return first.last;
      this.#heap.pop();
    }
  }

  #candidate(sender: SenderQueue<T>): Candidate<T> | undefined {
    const { last } = sender;
    if (!last) return undefined;
    const isPending = sender.pendingCount === sender.entries.length;
    const effectiveTip = isPending ? sender.lowestTip(this.baseFee) : tipAt(last.transaction, this.baseFee);
    return { sender, last, isPending, effectiveTip };
  }
}

function isWorse<T extends PoolTransaction>(a: Candidate<T>, b: Candidate<T>): boolean {
  if (a.isPending !== b.isPending) return b.isPending;
  if (a.effectiveTip !== b.effectiveTip) return a.effectiveTip < b.effectiveTip;
  return a.last.order > b.last.order;
}
