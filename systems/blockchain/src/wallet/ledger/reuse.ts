/**
 * Tells which addresses were used before. Whoever looks at the chain can tell that coins of an address that was spent
 * from have one owner.
 */
import type { OwnedScript } from "../keys/key-pool.ts";
import type { Ledger, OwnCoin } from "./ledger.ts";

const keyOf = ({ credit }: Pick<OwnCoin, "credit">): string => credit.owner.script.toString("latin1");

/** Calculates again only when the ledger has changed. */
function cached<T>(calculate: (ledger: Ledger) => T): (ledger: Ledger) => T {
  const known = new WeakMap<Ledger, { readonly version: number; readonly value: T }>();
  return (ledger) => {
    const before = known.get(ledger);
    if (before?.version === ledger.version) return before.value;
    const value = calculate(ledger);
    known.set(ledger, { version: ledger.version, value });
    return value;
  };
}

/** The scripts of all addresses of which a coin was ever spent. */
export const reusedScripts = cached((ledger): ReadonlySet<string> => {
  const owners = new Set<OwnedScript>();
  for (const wtx of ledger.wtxs())
    for (const outpoint of wtx.inputs) {
      const coin = ledger.coin(outpoint);
      if (coin) owners.add(coin.credit.owner);
    }
  return new Set(Array.from(owners, ({ script }) => script.toString("latin1")));
});

/** All that have ever received a payment. */
export const paidOwners = cached((ledger): ReadonlySet<OwnedScript> => {
  const owners = new Set<OwnedScript>();
  for (const { credits } of ledger.wtxs()) for (const { owner } of credits) owners.add(owner);
  return owners;
});

export const isReused = (reused: ReadonlySet<string>, coin: Pick<OwnCoin, "credit">): boolean =>
  reused.has(keyOf(coin));
