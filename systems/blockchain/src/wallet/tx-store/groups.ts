/** Groups addresses that the chain shows to have one owner: those that were inputs of one payment, and its change. */

import type { Steps } from "../../time-slices.ts";
import type { TxStore } from "./tx-store.ts";
import { isChange } from "./wallet-tx.ts";

/** The addresses of each group. Every address that was ever paid is in exactly one. */
export function* addressGroups(txStore: TxStore, addressOf: (script: Buffer) => string | undefined): Steps<string[][]> {
  const groups = new Map<string, string[]>();
  const groupOf = (address: string): string[] => groups.get(address) ?? groups.set(address, [address]).get(address)!;
  /** The smaller group moves, so that no address moves more often than the logarithm of their number. */
  const merge = (a: string[], b: string[]): string[] => {
    if (a === b) return a;
    const [larger, smaller] = a.length >= b.length ? [a, b] : [b, a];
    for (const address of smaller) {
      larger.push(address);
      groups.set(address, larger);
    }
    return larger;
  };
  const join = (scripts: readonly Buffer[]): void => {
    const [first, ...others] = scripts.flatMap((script) => addressOf(script) ?? []);
    if (first !== undefined) others.reduce((group, address) => merge(group, groupOf(address)), groupOf(first));
  };
  for (const wtx of txStore.withFirstRewards()) {
    const spent = wtx.inputs.flatMap((outpoint) => txStore.coin(outpoint)?.credit.owner.script ?? []);
    const change = wtx.credits.filter((credit) => isChange(credit, spent.length));
    if (spent.length > 0) join([...spent, ...change.map(({ owner }) => owner.script)]);
    for (const { owner } of wtx.credits) join([owner.script]);
    yield;
  }
  return [...new Set(groups.values())];
}
