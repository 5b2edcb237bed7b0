/**
 * Sorts a wallet's transactions: unconfirmed ones first, then by time, newest first. A page of a long history costs
 * only as much as its own entries.
 */
import { timeOf } from "./history.ts";
import type { Ledger } from "./ledger.ts";
import { isChange, type WalletTx } from "./wallet-tx.ts";

export interface TimelinePage {
  readonly wtxs: readonly WalletTx[];
  /** How many entries of the first transaction come before the requested ones. */
  readonly before: number;
}

/**
 * Sorted again only when the ledger has changed and somebody asks. Sorting an almost sorted list is fast, and most
 * changes are never looked at.
 */
export class Timeline {
  readonly #ledger: Ledger;
  #version = -1;
  #wtxs: readonly WalletTx[] = [];
  /** For each transaction, the total number of entries up to and including it. */
  #ends: readonly number[] = [];

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** The number of entries of all transactions. */
  get lines(): number {
    this.#refresh();
    return this.#ends.at(-1) ?? 0;
  }

  /** The transactions that contain `count` entries after the `skip` newest. */
  stretch(skip: number, count: number): TimelinePage {
    this.#refresh();
    const first = this.#rowOf(skip);
    const last = this.#rowOf(skip + count - 1);
    return { wtxs: this.#wtxs.slice(first, last + 1), before: skip - (this.#ends[first - 1] ?? 0) };
  }

  #refresh(): void {
    if (this.#version === this.#ledger.version) return;
    this.#version = this.#ledger.version;
    // What waits for a block comes first, since the time of a block may be ahead of the clock. A payment that was replaced
    // stays beside its successor as long as that one waits.
    const isOpen = (wtx: WalletTx): boolean =>
      wtx.inPool || (wtx.note.replacedBy !== undefined && this.#ledger.state(wtx) === "inactive");
    const waits = (wtx: WalletTx): number => (!wtx.block && isOpen(wtx) ? 1 : 0);
    this.#wtxs = [...this.#ledger.wtxs()].reverse().sort((a, b) => waits(b) - waits(a) || timeOf(b) - timeOf(a));
    let end = 0;
    this.#ends = this.#wtxs.map((wtx) => {
      end += this.#linesOf(wtx);
      return end;
    });
  }

  /** The number of entries that `entriesOf` returns for the transaction without change. */
  #linesOf(wtx: WalletTx): number {
    const debit = this.#ledger.debitOf(wtx).value;
    const own = wtx.credits.filter((credit) => !isChange(credit, debit)).length;
    return debit > 0 ? wtx.payouts.length + 2 * own : own;
  }

  /** The index of the transaction that contains this entry, or the number of transactions if there is no such entry. */
  #rowOf(line: number): number {
    let [low, high] = [0, this.#wtxs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#ends[middle]! > line) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
