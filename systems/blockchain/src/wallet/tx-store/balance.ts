/** Calculates balances from a wallet's coins, and decides which coins may be spent. */
import type { Balances } from "../types.ts";
import { isReused } from "./reuse.ts";
import type { TxStore } from "./tx-store.ts";
import type { OwnCoin, WalletTx } from "./wallet-tx.ts";

export interface ChainInfo {
  readonly height: number;
  /** The number of blocks after which a coinbase may be spent, its own block included. */
  readonly coinbaseMaturity: number;
  /** Whether our own change may be spent before it is in a block. Default: true. */
  readonly spendsUnconfirmedChange?: boolean | undefined;
}

/** 1 for the tip, 0 if the transaction is in no block. */
export const depthOf = ({ block }: WalletTx, { height }: ChainInfo): number => (block ? height - block.height + 1 : 0);

/** The height of the blocks with this depth. */
export const heightAt = (depth: number, { height }: ChainInfo): number => height - depth + 1;

/**
 * As in Bitcoin Core, wallets wait for one more block than consensus requires. So a reorganisation of one block can't
 * invalidate a payment.
 */
export const isMature = (wtx: WalletTx, chainInfo: ChainInfo): boolean =>
  !wtx.isCoinbase || depthOf(wtx, chainInfo) > chainInfo.coinbaseMaturity;

/**
 * - `spent` means spent by a transaction that is still valid.
 * - `none` means that the coin's own transaction is in neither a block nor the mempool.
 */
export type CoinStatus = "confirmed" | "change" | "pending" | "immature" | "spent" | "none";

export function coinStatusOf(
  txStore: TxStore,
  { wtx, outpoint }: OwnCoin,
  chainInfo: ChainInfo,
  trust: TrustCache,
): CoinStatus {
  const state = txStore.state(wtx);
  if (state !== "confirmed" && state !== "mempool") return "none";
  if (txStore.spendersOf(outpoint).length > 0) return "spent";
  if (state === "mempool") return trust.of(wtx) ? "change" : "pending";
  return isMature(wtx, chainInfo) ? "confirmed" : "immature";
}

/** Coins with one of the `reused` scripts count as `used` instead of `trusted` or `pending`. */
export function balancesOf(txStore: TxStore, chainInfo: ChainInfo, reused?: ReadonlySet<string>): Balances {
  const trust = new TrustCache(txStore, chainInfo);
  const sums: Record<CoinStatus, number> = { confirmed: 0, change: 0, pending: 0, immature: 0, spent: 0, none: 0 };
  let used = 0;
  for (const coin of txStore.unspentCoins()) {
    const status = coinStatusOf(txStore, coin, chainInfo, trust);
    const isUsed = reused !== undefined && status !== "immature" && isReused(reused, coin);
    if (!isUsed) sums[status] += coin.credit.value;
    else if (status !== "spent" && status !== "none") used += coin.credit.value;
  }
  for (const { owner, value } of txStore.oldRewards.balances())
    if (reused && isReused(reused, { credit: { owner } })) used += value;
    else sums.confirmed += value;
  return {
    ...(reused && { used }),
    trusted: sums.confirmed + sums.change,
    pending: sums.pending,
    immature: sums.immature,
    confirmed: sums.confirmed,
  };
}

/**
 * Decides whether only we could invalidate an unconfirmed transaction. That is so if all its inputs are ours, and the
 * same is true of its unconfirmed ancestors. Only such change may be spent before it is confirmed.
 */
export class TrustCache {
  readonly #txStore: TxStore;
  readonly #spendsUnconfirmedChange: boolean;
  readonly #known = new Map<string, boolean>();

  constructor(txStore: TxStore, { spendsUnconfirmedChange = true }: Pick<ChainInfo, "spendsUnconfirmedChange">) {
    this.#txStore = txStore;
    this.#spendsUnconfirmedChange = spendsUnconfirmedChange;
  }

  of(wtx: WalletTx): boolean {
    if (wtx.block) return true;
    if (!this.#spendsUnconfirmedChange) return false;
    const known = this.#known.get(wtx.key);
    if (known !== undefined) return known;
    this.#known.set(wtx.key, false);
    const trusted = wtx.inPool && this.#txStore.debitOf(wtx).all && wtx.parents.every((key) => this.#ofParent(key));
    this.#known.set(wtx.key, trusted);
    return trusted;
  }

  #ofParent(key: string): boolean {
    const parent = this.#txStore.wtx(key);
    return parent !== undefined && this.of(parent);
  }
}
