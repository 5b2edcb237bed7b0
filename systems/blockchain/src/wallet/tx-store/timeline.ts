/**
 * Sorts a wallet's transactions for paging through its history: unconfirmed ones first, then newest first. A
 * transaction may have several history entries. A page costs only as much as its own entries.
 */
import { timeOf } from "./history.ts";
import type { TxStore } from "./tx-store.ts";
import { isChange, type WalletTx } from "./wallet-tx.ts";

export interface TimelinePage {
  readonly wtxs: readonly WalletTx[];
  /** How many entries of the first transaction come before the requested ones. */
  readonly before: number;
}

/**
 * Sorted again only when the transaction store has changed and somebody asks. Sorting an almost sorted list is fast,
 * and most changes are never looked at.
 */
export class Timeline {
  readonly #txStore: TxStore;
  #version = -1;
  #wtxs: readonly WalletTx[] = [];
  /** For each transaction, the total number of entries up to and including it. */
  #ends: readonly number[] = [];

  constructor(txStore: TxStore) {
    this.#txStore = txStore;
  }

  /** The number of entries of all transactions. */
  get entryCount(): number {
    this.#refresh();
    return this.#ends.at(-1) ?? 0;
  }

  /** The transactions that contain `count` entries after the `skip` newest. */
  page(skip: number, count: number): TimelinePage {
    this.#refresh();
    const first = this.#indexOfEntry(skip);
    const last = this.#indexOfEntry(skip + count - 1);
    return { wtxs: this.#wtxs.slice(first, last + 1), before: skip - (this.#ends[first - 1] ?? 0) };
  }

  #refresh(): void {
    if (this.#version === this.#txStore.version) return;
    this.#version = this.#txStore.version;
    // Pending transactions come first, since a block's time may be ahead of the clock. A replaced payment stays beside
    // its replacement as long as that is unconfirmed.
    const isPending = (wtx: WalletTx): boolean =>
      wtx.inPool || (wtx.note.replacedBy !== undefined && this.#txStore.state(wtx) === "inactive");
    const pendingRank = (wtx: WalletTx): number => (!wtx.block && isPending(wtx) ? 1 : 0);
    this.#wtxs = [...this.#txStore.wtxs()]
      .reverse()
      .sort((a, b) => pendingRank(b) - pendingRank(a) || timeOf(b) - timeOf(a));
    let end = 0;
    this.#ends = this.#wtxs.map((wtx) => {
      end += this.#entryCountOf(wtx);
      return end;
    });
  }

  /** The number of entries that `entriesOf` returns for the transaction without change. */
  #entryCountOf(wtx: WalletTx): number {
    const debit = this.#txStore.debitOf(wtx).value;
    const own = wtx.credits.filter((credit) => !isChange(credit, debit)).length;
    return debit > 0 ? wtx.payouts.length + 2 * own : own;
  }

  /** The index of the transaction that contains this entry, or the number of transactions if there is no such entry. */
  #indexOfEntry(entry: number): number {
    let [low, high] = [0, this.#wtxs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#ends[middle]! > entry) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
