/**
 * Sorts a wallet's transactions for paging through its history: unconfirmed ones first, then newest first. A
 * transaction may have several history entries. A page costs only as much as its own entries.
 */
import { bisect } from "../../bisect.ts";
import { timeOf } from "./history.ts";
import { merge, mergeHeights, recentFirst } from "./merge.ts";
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
  #heights: readonly number[] = [];
  /** For each transaction, the total number of entries up to and including it. */
  #ends: readonly number[] = [];

  constructor(txStore: TxStore) {
    this.#txStore = txStore;
  }

  /** The number of entries of all transactions. */
  get entryCount(): number {
    this.#refresh();
    return (this.#ends.at(-1) ?? 0) + this.#txStore.oldRewards.count();
  }

  /** The transactions that contain `count` entries after the `skip` newest. */
  page(skip: number, count: number): TimelinePage {
    this.#refresh();
    const { oldRewards } = this.#txStore;
    // The page begins below this height. Each old reward has one entry.
    const height = bisect(0, oldRewards.height + 1, (from) => this.#entriesFrom(from) <= skip);
    const skipInMemory = skip - oldRewards.count({ minHeight: height });
    const first = bisect(0, this.#wtxs.length, (index) => this.#ends[index]! > skipInMemory);
    const before = skipInMemory - (this.#ends[first - 1] ?? 0);
    const wtxs: WalletTx[] = [];
    let left = before + count;
    for (const wtx of merge(this.#wtxs, this.#heights, oldRewards.newestFirst({ maxHeight: height - 1 }), first)) {
      if (left <= 0) break;
      wtxs.push(wtx);
      left -= this.#entryCountOf(wtx);
    }
    return { wtxs, before };
  }

  /** The number of entries at this height and above. */
  #entriesFrom(height: number): number {
    const firstBelow = bisect(0, this.#wtxs.length, (index) => this.#heights[index]! < height);
    return (this.#ends[firstBelow - 1] ?? 0) + this.#txStore.oldRewards.count({ minHeight: height });
  }

  #refresh(): void {
    if (this.#version === this.#txStore.version) return;
    this.#version = this.#txStore.version;
    // Pending transactions come first, since a block's time may be ahead of the clock. A replaced payment stays beside
    // its replacement as long as that is unconfirmed.
    const isPending = (wtx: WalletTx): boolean =>
      wtx.inPool || (wtx.note.replacedBy !== undefined && this.#txStore.state(wtx) === "inactive");
    const pendingRank = (wtx: WalletTx): number => (!wtx.block && isPending(wtx) ? 1 : 0);
    this.#wtxs = recentFirst(this.#txStore).sort((a, b) => pendingRank(b) - pendingRank(a) || timeOf(b) - timeOf(a));
    this.#heights = mergeHeights(this.#wtxs);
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
}
