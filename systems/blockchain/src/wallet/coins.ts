/** Lists a wallet's unspent outputs in the form that its API returns. */
import { hashText } from "../primitives/hash.ts";
import { mapSteps, runToEnd, type Steps } from "../time-slices.ts";
import type { AddressBook } from "./address-book.ts";
import { inputWeightOf } from "./spend/input-weight.ts";
import { type ChainInfo, coinStatusOf, depthOf, heightAt, TrustCache } from "./tx-store/balance.ts";
import { rewardsTo } from "./tx-store/history.ts";
import { rewardCoin } from "./tx-store/old-rewards.ts";
import { isReused, reusedScripts } from "./tx-store/reuse.ts";
import type { TxStore } from "./tx-store/tx-store.ts";
import { type OwnCoin, parentOf } from "./tx-store/wallet-tx.ts";
import type { Coin, CoinQuery, RewardTotal, TrustedAmount } from "./types.ts";

export interface CoinView {
  readonly txStore: TxStore;
  readonly chainInfo: ChainInfo;
  readonly locked: ReadonlySet<string>;
  readonly book: AddressBook;
}

/** The unspent coins whose transaction is in a block or the mempool. */
export function* coinsOf(view: CoinView, { minDepth = 0, maxDepth = Infinity, payees }: CoinQuery = {}): Steps<Coin[]> {
  const { txStore, chainInfo, book } = view;
  const { oldRewards } = txStore;
  const [minHeight, maxHeight] = [heightAt(maxDepth, chainInfo), heightAt(minDepth, chainInfo)];
  const query = { minHeight, maxHeight, ...rewardsTo(book, payees) };
  oldRewards.requireListable(query);
  // One at a time, since a reward takes several times the memory of its item in the list.
  function* rewardCoins(): Iterable<OwnCoin> {
    for (const wtx of oldRewards.newestFirst(query)) if (!oldRewards.isLoaded(wtx)) yield rewardCoin(wtx);
  }
  const oldCoins = yield* unspentAmong(view, rewardCoins());
  return oldCoins.reverse().concat(yield* unspentAmong(view, txStore.unspentCoins()));
}

/** One of `coinsOf`. */
export function coinAt(view: CoinView, outpoint: string): Coin | undefined {
  const coin = view.txStore.coin(outpoint);
  return coin && runToEnd(unspentAmong(view, [coin]))[0];
}

export function* lockedCoinsOf(view: CoinView): Steps<Coin[]> {
  const { txStore, locked } = view;
  const { oldRewards } = txStore;
  const found = yield* mapSteps(locked, (outpoint) => oldRewards.find(parentOf(outpoint)));
  const rewards = found.flatMap((wtx) => (wtx && !oldRewards.isLoaded(wtx) ? rewardCoin(wtx) : []));
  return (yield* unspentAmong(view, [...rewards, ...txStore.unspentCoins()])).filter((coin) => coin.locked);
}

export function* trustedAmountsOf(view: CoinView, minDepth: number): Steps<TrustedAmount[]> {
  const { txStore, chainInfo, book } = view;
  const coins = yield* unspentAmong(view, txStore.unspentCoins());
  const rewards = txStore.oldRewards.balances(heightAt(minDepth, chainInfo)).map(({ owner, value }) => ({
    address: book.addressOf(owner.script),
    value,
    reused: isReused(reusedScripts(txStore), { credit: { owner } }),
  }));
  return [...rewards, ...coins.filter(({ depth, trusted }) => trusted && depth >= minDepth)];
}

export const rewardTotalsOf = ({ txStore, chainInfo, book }: CoinView, minDepth: number): RewardTotal[] =>
  txStore.oldRewards.totals(heightAt(minDepth, chainInfo)).map(({ owner, value, height }) => ({
    address: book.addressOf(owner.script),
    amount: value,
    depth: chainInfo.height - height + 1,
  }));

function* unspentAmong(view: CoinView, coins: Iterable<OwnCoin>): Steps<Coin[]> {
  const { txStore, chainInfo } = view;
  const trust = new TrustCache(txStore, chainInfo);
  const reused = reusedScripts(txStore);
  const all = yield* mapSteps(coins, (coin) => {
    const status = coinStatusOf(txStore, coin, chainInfo, trust);
    if (status === "spent" || status === "none") return undefined;
    return coinOf(view, coin, status === "confirmed" || status === "change", isReused(reused, coin));
  });
  return all.filter((coin) => coin !== undefined);
}

function coinOf({ chainInfo, locked, book }: CoinView, coin: OwnCoin, isAvailable: boolean, reused: boolean): Coin {
  const { wtx, credit, outpoint } = coin;
  const address = book.addressOf(credit.owner.script);
  const label = address === undefined ? undefined : book.labelOf(address);
  const isLocked = locked.has(outpoint);
  return {
    txid: hashText(wtx.txid),
    vout: credit.vout,
    value: credit.value,
    address,
    script: credit.owner.script,
    label,
    depth: depthOf(wtx, chainInfo),
    coinbase: wtx.isCoinbase,
    spendable: isAvailable && !isLocked,
    trusted: isAvailable,
    solvable: inputWeightOf(credit.owner) !== undefined,
    locked: isLocked,
    change: credit.owner.branch.isChange && label === undefined,
    reused,
  };
}
