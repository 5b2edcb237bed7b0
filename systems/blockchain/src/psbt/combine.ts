/** Combines and joins PSBTs. */
import { txid } from "../primitives/transaction.ts";
import { badPsbt } from "./maps.ts";
import type { Psbt } from "./psbt.ts";

const MAX_PSBTS = 100;

/**
 * Combines the fields of several PSBTs for the same transaction. If they differ in a field, the first value is kept.
 */
export function combinePsbts(psbts: readonly Psbt[]): Psbt {
  const [first, ...others] = psbts;
  if (!first) throw badPsbt("Parameter 'txs' cannot be empty");
  if (psbts.length > MAX_PSBTS) throw badPsbt(`at most ${MAX_PSBTS} are combined at once`);
  return others.reduce(combineTwo, first);
}

function combineTwo(a: Psbt, b: Psbt): Psbt {
  if (!txid(a.transaction).equals(txid(b.transaction))) throw badPsbt("PSBTs not compatible (different transactions)");
  return {
    transaction: a.transaction,
    global: a.global.merge(b.global),
    inputs: a.inputs.map((map, index) => map.merge(b.inputs[index]!)),
    outputs: a.outputs.map((map, index) => map.merge(b.outputs[index]!)),
  };
}
