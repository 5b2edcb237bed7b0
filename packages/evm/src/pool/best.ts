import { type Entry, type PoolTransaction, tipAt } from "./entry.ts";
import { Heap } from "./heap.ts";
import type { SenderQueue } from "./sender.ts";

interface Head<T extends PoolTransaction> {
  readonly queue: readonly Entry<T>[];
  readonly index: number;
  readonly tip: bigint;
}

/**
 * Selects transactions for the next block: the best paying first, but each sender's in the order of nonces. Later
 * changes to the pool have no effect on it.
 */
export class TransactionsByPrice<T extends PoolTransaction> {
  readonly #heads = new Heap<Head<T>>(isBetter);
  readonly #baseFee: bigint;
  readonly #blobBaseFee: bigint;

  constructor(senders: Iterable<SenderQueue<T>>, baseFee: bigint, blobBaseFee: bigint) {
    this.#baseFee = baseFee;
    this.#blobBaseFee = blobBaseFee;
    for (const sender of senders)
      if (sender.pendingCount > 0) this.#pushHead(sender.entries.slice(0, sender.pendingCount), 0);
  }

  peek(): Entry<T> | undefined {
    const head = this.#heads.peek();
    return head?.queue[head.index];
  }

  /** Takes the first transaction. The sender's next one can follow. */
  take(): void {
    const head = this.#heads.pop();
    if (head) this.#pushHead(head.queue, head.index + 1);
  }

  /** Skips the first transaction and all later ones of its sender, because their nonces depend on it. */
  skipSender(): void {
    this.#heads.pop();
  }

  #pushHead(queue: readonly Entry<T>[], index: number): void {
    const entry = queue[index];
    if (!entry) return;
    const tip = tipAt(entry.transaction, this.#baseFee);
    const isBlobPaid = (entry.transaction.maxFeePerBlobGas ?? this.#blobBaseFee) >= this.#blobBaseFee;
    if (tip >= 0n && isBlobPaid) this.#heads.push({ queue, index, tip });
  }
}

function isBetter<T extends PoolTransaction>(a: Head<T>, b: Head<T>): boolean {
  if (a.tip !== b.tip) return a.tip > b.tip;
  return (a.queue[a.index]?.order ?? 0) < (b.queue[b.index]?.order ?? 0);
}
