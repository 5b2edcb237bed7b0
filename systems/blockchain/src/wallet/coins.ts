/** Lists a wallet's unspent outputs in the form that its API returns. */
import { hashText } from "../primitives/hash.ts";
import { mapSteps, type Steps } from "../time-slices.ts";
import type { AddressBook } from "./address-book.ts";
import { inputWeightOf } from "./spend/input-weight.ts";
import { type ChainInfo, coinStatusOf, depthOf, TrustCache } from "./tx-store/balance.ts";
import { isReused, reusedScripts } from "./tx-store/reuse.ts";
import type { OwnCoin, TxStore } from "./tx-store/tx-store.ts";
import type { Coin } from "./types.ts";

export interface CoinView {
  readonly txStore: TxStore;
  readonly chainInfo: ChainInfo;
  readonly locked: ReadonlySet<string>;
  readonly book: AddressBook;
}

/** All unspent coins whose transaction is in a block or the mempool. */
export function* coinsOf(view: CoinView): Steps<Coin[]> {
  const { txStore, chainInfo } = view;
  const trust = new TrustCache(txStore, chainInfo);
  const reused = reusedScripts(txStore);
  const all = yield* mapSteps(txStore.unspentCoins(), (coin) => {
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
