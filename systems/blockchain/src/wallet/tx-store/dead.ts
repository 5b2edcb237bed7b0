import type { WalletTx } from "./wallet-tx.ts";

/** Finds the transactions that can no longer be confirmed, and caches the answers until `clear`. */
export class DeadTransactions {
  readonly #wtxs: ReadonlyMap<string, WalletTx>;
  readonly #known = new Map<string, boolean>();

  constructor(wtxs: ReadonlyMap<string, WalletTx>) {
    this.#wtxs = wtxs;
  }

  clear(): void {
    this.#known.clear();
  }

  /**
   * For a transaction in no block. Dead are a coinbase, a transaction with conflicts, and descendants of such
   * transactions or of abandoned ones.
   */
  has(wtx: WalletTx): boolean {
    const known = this.#known.get(wtx.key);
    if (known !== undefined) return known;
    // Transactions can't form cycles. This entry only prevents an endless recursion if a damaged file contains one.
    this.#known.set(wtx.key, false);
    const dead =
      wtx.isCoinbase ||
      (wtx.conflicts !== undefined && wtx.conflicts.size > 0) ||
      wtx.parents.some((key) => {
        const parent = this.#wtxs.get(key);
        return parent !== undefined && !parent.block && (parent.abandoned || this.has(parent));
      });
    this.#known.set(wtx.key, dead);
    return dead;
  }

  /**
   * The height of the lowest block that keeps a transaction from being confirmed, because of its own inputs or those of
   * an unconfirmed ancestor. Undefined if there is none.
   */
  conflictHeight(wtx: WalletTx): number | undefined {
    if (wtx.conflicts && wtx.conflicts.size > 0) return Math.min(...wtx.conflicts.values());
    for (const key of wtx.parents) {
      const parent = this.#wtxs.get(key);
      if (parent && !parent.block && this.has(parent)) return this.conflictHeight(parent);
    }
    return undefined;
  }
}
