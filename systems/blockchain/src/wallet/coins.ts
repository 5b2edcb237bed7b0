/** Lists a wallet's unspent outputs in the form that its API returns. */
import { hashText } from "../primitives/hash.ts";
import { mapSteps, type Steps } from "../turns.ts";
import type { AddressBook } from "./address-book.ts";
import { type ChainFacts, depthOf, Trust, worthOf } from "./ledger/balance.ts";
import type { Ledger, OwnCoin } from "./ledger/ledger.ts";
import { isReused, reusedScripts } from "./ledger/reuse.ts";
import { inputWeightOf } from "./spend/input-weight.ts";
import type { Coin } from "./types.ts";

export interface CoinView {
  readonly ledger: Ledger;
  readonly facts: ChainFacts;
  readonly locked: ReadonlySet<string>;
  readonly book: AddressBook;
}

/** All coins that are neither spent nor lost. */
export function* coinsOf(view: CoinView): Steps<Coin[]> {
  const { ledger, facts } = view;
  const trust = new Trust(ledger, facts);
  const reused = reusedScripts(ledger);
  const all = yield* mapSteps(ledger.openCoins(), (coin) => {
    const worth = worthOf(ledger, coin, facts, trust);
    if (worth === "spent" || worth === "none") return undefined;
    return coinOf(view, coin, worth === "confirmed" || worth === "change", isReused(reused, coin));
  });
  return all.filter((coin) => coin !== undefined);
}

function coinOf({ facts, locked, book }: CoinView, coin: OwnCoin, isAvailable: boolean, reused: boolean): Coin {
  const { row, credit, outpoint } = coin;
  const address = book.addressOf(credit.owner.script);
  const label = address === undefined ? undefined : book.labelOf(address);
  const isLocked = locked.has(outpoint);
  return {
    txid: hashText(row.txid),
    vout: credit.vout,
    value: credit.value,
    address,
    script: credit.owner.script,
    label,
    depth: depthOf(row, facts),
    coinbase: row.isCoinbase,
    spendable: isAvailable && !isLocked,
    solvable: inputWeightOf(credit.owner) !== undefined,
    locked: isLocked,
    change: credit.owner.branch.isChange && label === undefined,
    reused,
  };
}
