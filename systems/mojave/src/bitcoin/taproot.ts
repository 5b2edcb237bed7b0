/** The elliptic-curve work for Taproot commit and reveal transactions, and their sizes. */
import type { Bytes } from "@coracle/evm";
import { p2tr, Transaction } from "@scure/btc-signer";
import { type BitcoinOutput, type Outpoint, REPLACEABLE } from "./block.ts";

/** A Taproot output with one script. Without an internal key, it has no key path. */
export interface ScriptTree {
  readonly internalKey: Bytes | undefined;
  readonly script: Bytes;
}

interface KeyPath {
  readonly publicKey: Bytes;
  /** The scriptPubKey, and the hash of the tree's script if it has one. */
  readonly script: Bytes;
  readonly leaf?: Bytes | undefined;
}

export type TaprootInput = Outpoint & { readonly value: bigint; readonly key: Bytes } & (
    | KeyPath
    | { readonly tree: ScriptTree }
  );

export interface Taproot {
  /** The scriptPubKey, and the hash of the tree's script. */
  outputOf(tree: ScriptTree): { readonly script: Bytes; readonly leaf: Bytes };
  /** Returns a replaceable transaction (BIP 125). */
  sign(inputs: readonly TaprootInput[], outputs: readonly BitcoinOutput[]): Bytes;
}

const paymentOf = ({ internalKey, script }: ScriptTree) => p2tr(internalKey, { script }, undefined, true);

function fieldsOf(input: TaprootInput) {
  if ("tree" in input) {
    const { script, tapLeafScript = [] } = paymentOf(input.tree);
    return { witnessUtxo: { amount: input.value, script }, tapLeafScript };
  }
  const { value: amount, script, publicKey, leaf } = input;
  return { witnessUtxo: { amount, script }, tapInternalKey: publicKey, ...(leaf && { tapMerkleRoot: leaf }) };
}

export const TAPROOT: Taproot = {
  outputOf(tree) {
    const { script, tapMerkleRoot } = paymentOf(tree);
    return { script, leaf: tapMerkleRoot };
  },
  sign(inputs, outputs) {
    // Disable the library's check of an input's fields against the spent script, which takes longer than signing.
    const options = { allowUnknownInputs: true, allowUnknownOutputs: true, disableScriptCheck: true };
    const transaction = new Transaction(options);
    for (const { script, value } of outputs) transaction.addOutput({ script, amount: value });
    for (const input of inputs)
      transaction.addInput({ ...fieldsOf(input), txid: input.txid, index: input.index, sequence: REPLACEABLE }, true);
    for (const [index, { key }] of inputs.entries()) transaction.signIdx(key, index);
    transaction.finalize();
    return transaction.toBytes(true, true);
  },
};

/** In weight units: a transaction without inputs and outputs, and an input with its signature. */
const WEIGHTS = { frame: 42, input: 230, controlBlock: 34 } as const;

/**
 * The virtual size of a transaction with fewer than 253 inputs and outputs. `outputs` has the lengths of their scripts.
 * One input may reveal a script, and the others are spent by their keys.
 */
export function taprootSize(inputs: number, outputs: readonly number[], revealed?: Bytes): number {
  const length = revealed?.length ?? 0;
  const script = revealed ? (length < 0xfd ? 1 : length <= 0xffff ? 3 : 5) + length + WEIGHTS.controlBlock : 0;
  const weight = WEIGHTS.frame + inputs * WEIGHTS.input + script;
  return outputs.reduce((sum, bytes) => sum + 9 + bytes, Math.ceil(weight / 4));
}
