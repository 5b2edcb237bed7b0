import { expect, it, vi } from "vitest";
import { sha256 } from "../../src/primitives/hash.ts";
import { encodeTransaction, type Transaction, txid } from "../../src/primitives/transaction.ts";
import { inputField } from "../../src/psbt/fields.ts";
import { createPsbt } from "../../src/psbt/psbt.ts";
import { analyzePsbt } from "../../src/signing/analysis.ts";
import { finalizePsbt } from "../../src/signing/psbt.ts";
import { runToEnd } from "../../src/time-slices.ts";
import { scriptOf } from "../chain/support/node.ts";

/** A payment of `count` coins, each from a transaction of its own. */
function payment(count: number) {
  const pay = (hash: Buffer): Transaction => ({
    version: 2,
    inputs: [{ prevout: { hash, index: 0 }, script: Buffer.alloc(0), sequence: 0, witness: [] }],
    outputs: [{ value: 1000, script: scriptOf(1) }],
    lockTime: 0,
  });
  const previous = Array.from({ length: count }, (_, at) => pay(sha256(Buffer.of(at))));
  const psbt = createPsbt({ ...pay(Buffer.alloc(32)), inputs: previous.flatMap((tx) => pay(txid(tx)).inputs) });
  const inputs = psbt.inputs.map((map, at) => map.with(inputField.nonWitnessUtxo, encodeTransaction(previous[at]!)));
  return { ...psbt, inputs };
}

it.each([
  ["analyze", analyzePsbt],
  ["finalize", finalizePsbt],
])("the reads per input needed to %s a PSBT do not grow with the number of inputs", (_name, work) => {
  const readsOf = (count: number): number => {
    const psbt = payment(count);
    const get = vi.spyOn(psbt.inputs[0]!, "get");
    runToEnd<unknown>(work(psbt));
    return get.mock.calls.length;
  };
  expect(readsOf(2)).toBeGreaterThan(0);
  expect(readsOf(20)).toBe(readsOf(2));
});
