/** Lists a wallet's unspent outputs in the form that its API returns. */
import { hashText } from "../primitives/hash.ts";
import { mapSteps, type Steps } from "../time-slices.ts";
import type { AddressBook } from "./address-book.ts";
import { type ChainInfo, coinStatusOf, depthOf, TrustCache } from "./ledger/balance.ts";
import type { Ledger, OwnCoin } from "./ledger/ledger.ts";
import { isReused, reusedScripts } from "./ledger/reuse.ts";
import { inputWeightOf } from "./spend/input-weight.ts";
import type { Coin } from "./types.ts";

export interface CoinView {
  readonly ledger: Ledger;
  readonly chainInfo: ChainInfo;
  readonly locked: ReadonlySet<string>;
  readonly book: AddressBook;
}

/** All coins that are neither spent nor lost. */
export function* coinsOf(view: CoinView): Steps<Coin[]> {
  const { ledger, chainInfo } = view;
  const trust = new TrustCache(ledger, chainInfo);
  const reused = reusedScripts(ledger);
  const all = yield* mapSteps(ledger.openCoins(), (coin) => {
    const worth = coinStatusOf(ledger, coin, chainInfo, trust);
    if (worth === "spent" || worth === "none") return undefined;
    return coinOf(view, coin, worth === "confirmed" || worth === "change", isReused(reused, coin));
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
    solvable: inputWeightOf(credit.owner) !== undefined,
    locked: isLocked,
    change: credit.owner.branch.isChange && label === undefined,
    reused,
  };
}
