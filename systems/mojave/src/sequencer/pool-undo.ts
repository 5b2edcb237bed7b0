/**
 * The leader adds transactions to its pool before the log has them. They may replace or evict others, whose senders
 * were told that they are safe. So if the log refuses the new ones, those must come back.
 */
import { type ChainNode, type Hash, PoolError, type Transaction } from "@coracle/evm";

export class PoolUndo {
  readonly #node: ChainNode;
  /** What each uncommitted transaction has pushed out of the pool. */
  readonly #displaced = new WeakMap<Transaction, readonly Transaction[]>();
  readonly #refused = new WeakSet<Transaction>();
  /** Defined only during `track`. */
  #removed: Transaction[] | undefined;

  constructor(node: ChainNode) {
    this.#node = node;
    node.pool.watch({
      added: () => undefined,
      changed: (_sender, _nextNonce, removed) => this.#removed?.push(...removed.map(({ transaction }) => transaction)),
    });
  }

  /** Runs `submit`, which adds one transaction to the pool, and returns that transaction. */
  track(submit: () => Hash): Transaction {
    this.#removed = [];
    try {
      const transaction = this.#node.pool.get(submit()) as Transaction;
      if (this.#removed.length > 0) this.#displaced.set(transaction, this.#removed);
      return transaction;
    } finally {
      this.#removed = undefined;
    }
  }

  commit(transactions: readonly Transaction[]): void {
    for (const transaction of transactions) this.#displaced.delete(transaction);
  }

  undo(transactions: readonly Transaction[]): void {
    for (const transaction of transactions) {
      this.#refused.add(transaction);
      this.#node.pool.remove(transaction);
    }
    // The set grows on the way, since a displaced transaction may have been refused too.
    const affected = new Set(transactions);
    for (const transaction of affected)
      if (this.#refused.has(transaction)) for (const each of this.#displaced.get(transaction) ?? []) affected.add(each);
      else this.#restore(transaction);
  }

  /** The pool refuses it if it was mined or replaced meanwhile. */
  #restore(transaction: Transaction): void {
    try {
      this.#node.add(transaction, transaction.encoded.length);
    } catch (error) {
      if (!(error instanceof PoolError)) throw error;
    }
  }
}
