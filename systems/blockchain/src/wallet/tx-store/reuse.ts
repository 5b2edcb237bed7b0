/** Detects address reuse, for `avoid_reuse`. Spending from an address again links the payments for any observer. */
import type { OwnedScript } from "../keys/key-pool.ts";
import type { TxStore } from "./tx-store.ts";

type Paid = { readonly credit: { readonly owner: OwnedScript } };

const keyOf = ({ credit }: Paid): string => credit.owner.script.toString("latin1");

/** Calculates again only when the transaction store has changed. */
function cached<T>(calculate: (txStore: TxStore) => T): (txStore: TxStore) => T {
  const known = new WeakMap<TxStore, { readonly version: number; readonly value: T }>();
  return (txStore) => {
    const before = known.get(txStore);
    if (before?.version === txStore.version) return before.value;
    const value = calculate(txStore);
    known.set(txStore, { version: txStore.version, value });
    return value;
  };
}

/** The scripts of all addresses of which a coin was ever spent. */
export const reusedScripts = cached((txStore): ReadonlySet<string> => {
  const owners = new Set<OwnedScript>();
  for (const wtx of txStore.wtxs())
    for (const outpoint of wtx.inputs) {
      const coin = txStore.coin(outpoint);
      if (coin) owners.add(coin.credit.owner);
    }
  return new Set(Array.from(owners, ({ script }) => script.toString("latin1")));
});

/** The scripts that have ever received a payment. */
export const paidOwners = cached((txStore): ReadonlySet<OwnedScript> => {
  const owners = new Set<OwnedScript>();
  for (const { credits } of txStore.withFirstRewards()) for (const { owner } of credits) owners.add(owner);
  return owners;
});

export const isReused = (reused: ReadonlySet<string>, coin: Paid): boolean => reused.has(keyOf(coin));
