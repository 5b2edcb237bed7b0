/** Puts old rewards between the transactions that a wallet has in memory. All lists here are newest first. */
import type { OldRewards, RewardQuery } from "./old-rewards.ts";
import type { WalletTx } from "./wallet-tx.ts";

/**
 * For each transaction, the height by which it is merged. These never rise: a transaction that is unconfirmed, or was
 * confirmed long after it was seen, stays beside the one before it.
 */
export function mergeHeights(wtxs: readonly WalletTx[]): number[] {
  let height = Number.POSITIVE_INFINITY;
  return wtxs.map(({ block }) => {
    height = Math.min(height, block?.height ?? height);
    return height;
  });
}

/** Leaves out the transactions before `start`. A reward is the oldest transaction of its block. */
export function* merge(
  wtxs: readonly WalletTx[],
  heights: readonly number[],
  rewards: Iterable<WalletTx>,
  start = 0,
): Iterable<WalletTx> {
  let next = start;
  for (const reward of rewards) {
    while (next < wtxs.length && heights[next]! >= reward.block!.height) yield wtxs[next++]!;
    yield reward;
  }
  while (next < wtxs.length) yield wtxs[next++]!;
}

interface Transactions {
  wtxs(): Iterable<WalletTx>;
  readonly oldRewards: OldRewards;
}

/** Those in memory, in the reverse of the order in which they were first seen. Leaves out loaded rewards. */
export const recentFirst = (store: Transactions): WalletTx[] =>
  [...store.wtxs()].filter((wtx) => !store.oldRewards.isLoaded(wtx)).reverse();

/** All transactions, except old rewards that don't match. */
export function newestFirst(store: Transactions, query: RewardQuery): Iterable<WalletTx> {
  const wtxs = recentFirst(store);
  return merge(wtxs, mergeHeights(wtxs), store.oldRewards.newestFirst(query));
}
