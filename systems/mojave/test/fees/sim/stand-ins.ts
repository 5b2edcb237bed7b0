/** Transactions with zeros for signatures, and with the sizes of real ones. */
import { createHash } from "node:crypto";
import type { Bytes } from "@coracle/evm";
import { type BitcoinOutput, type Outpoint, REPLACEABLE } from "../../../src/bitcoin/block.ts";
import type { Taproot } from "../../../src/bitcoin/taproot.ts";
import type { UnsignedTransaction } from "../../../src/bridge/ledger/plan.ts";
import { fieldsOf } from "../../../src/bridge/transactions/wallet.ts";
import { encode, type Fields } from "../../bridge/sim/bitcoin.ts";

const SIGNATURE = Buffer.alloc(64);
const CONTROL_BLOCK = Buffer.alloc(33, 0xc0);
const TWO_OF_THREE = [SIGNATURE, SIGNATURE, Buffer.alloc(0), Buffer.alloc(101), CONTROL_BLOCK];

export const scriptOf = (byte: number): Buffer => Buffer.concat([Buffer.of(0x51, 32), Buffer.alloc(32, byte)]);

function withWitnesses(fields: Fields, witnesses: readonly (readonly Bytes[])[]): Buffer {
  const plain = encode(fields);
  const sized = (item: Bytes) => [
    item.length < 0xfd ? Buffer.of(item.length) : Buffer.of(0xfd, item.length, item.length >> 8),
    item,
  ];
  const stacks = witnesses.flatMap((stack) => [Buffer.of(stack.length), ...stack.flatMap(sized)]);
  return Buffer.concat([plain.subarray(0, 4), Buffer.of(0, 1), plain.subarray(4, -4), ...stacks, plain.subarray(-4)]);
}

export const spend = (
  inputs: readonly (Outpoint & { tree?: { script: Bytes } })[],
  outputs: readonly BitcoinOutput[],
) =>
  withWitnesses(
    {
      inputs: inputs.map(({ txid, index }) => ({ txid: Buffer.from(txid, "hex"), index, sequence: REPLACEABLE })),
      outputs: outputs.map(({ value, script }) => ({ amount: value, script })),
      lockTime: 0,
    },
    inputs.map(({ tree }) => (tree ? [SIGNATURE, tree.script, CONTROL_BLOCK] : [SIGNATURE])),
  );

/** The key in each of its outputs begins with the owner's byte, like that of `scriptOf`. */
export const taprootFor = (owner: number): Taproot => ({
  outputOf({ script }) {
    const leaf = createHash("sha256").update(script).digest();
    return { leaf, script: Buffer.concat([Buffer.of(0x51, 32, owner), leaf.subarray(1)]) };
  },
  sign: spend,
});

export const signForVault = (transaction: UnsignedTransaction, hasSigners: boolean): Buffer =>
  withWitnesses(fieldsOf(transaction), [
    ...transaction.coins.map(() => (hasSigners ? TWO_OF_THREE : [SIGNATURE])),
    ...(transaction.sponsors ?? []).map(() => [SIGNATURE]),
  ]);
