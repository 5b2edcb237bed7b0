/** The bridge's single-key wallet on Bitcoin, and the Taproot signing and serialization of its transactions. */
import { createHash } from "node:crypto";
import { type Bytes, EMPTY } from "@coracle/evm";
import { schnorr } from "@noble/curves/secp256k1.js";
import { RawTx } from "@scure/btc-signer";
import { RawOutput } from "@scure/btc-signer/script.js";
import { tagSchnorr, taprootTweakPrivKey } from "@scure/btc-signer/utils.js";
import { type BitcoinTransaction, parseOutpoint, REPLACEABLE, readTransaction } from "../../bitcoin/block.ts";
import { bitcoinKey, networkOf, taprootOf } from "../../bitcoin/keys.ts";
import type { YieldNow } from "../ledger/draft.ts";
import { scriptOf } from "../ledger/payout.ts";
import type { UnsignedTransaction } from "../ledger/plan.ts";
import { tagFields } from "../withdrawals/payout-tag.ts";

export interface Wallet {
  /** The address for deposits, and its script. */
  readonly address: string;
  readonly script: Bytes;
  /** The script of an address of the same chain. Undefined if the text is none. */
  scriptOf(address: string): Bytes | undefined;
  /** The same input always results in the same bytes. */
  sign(transaction: UnsignedTransaction): Promise<Bytes>;
}

const NO_RANDOMNESS = new Uint8Array(32);
/** BIP 342's key version 0, and the code separator position 0xffffffff. */
const NO_CODE_SEPARATOR = Uint8Array.of(0, 0xff, 0xff, 0xff, 0xff);

/** `chain` is the name of the Bitcoin chain. Signing pauses after each input. */
export function openWallet(sequencersKey: Bytes, chain: string, yieldNow: YieldNow): Wallet {
  const { address, script } = taprootOf(bitcoinKey(sequencersKey, "deposits"), chain);
  const signHash = keySigner(sequencersKey);
  return {
    address,
    script,
    scriptOf: (text) => scriptOf(text, networkOf(chain)),
    async sign(transaction) {
      const hashFor = signatureHashes(transaction, script);
      const witnesses: Bytes[][] = [];
      for (const [index, { spendInfo }] of transaction.coins.entries()) {
        await yieldNow();
        witnesses.push([signHash(hashFor(index), spendInfo?.tweak)]);
      }
      return withWitnesses(transaction, witnesses);
    },
  };
}

/** Returns the function that signs for coins at the address of the sequencers' key, or at an account's (`tweak`). */
export function keySigner(sequencersKey: Bytes): (hash: Bytes, tweak?: Bytes) => Bytes {
  const tweaked = taprootTweakPrivKey(bitcoinKey(sequencersKey, "deposits"));
  return (hash, tweak) => schnorr.sign(hash, tweak ? taprootTweakPrivKey(tweaked, tweak) : tweaked, NO_RANDOMNESS);
}

/** Inputs beyond the witnesses stay unsigned. */
export function withWitnesses(transaction: UnsignedTransaction, witnesses: Bytes[][]): Bytes {
  const fields = fieldsOf(transaction);
  return RawTx.encode({
    ...fields,
    segwitFlag: true,
    witnesses: fields.inputs.map((_, index) => witnesses[index] ?? []),
  });
}

/** The unsigned transaction. Witnesses don't change the txid, so it has its final one. */
export const withoutSignatures = (transaction: UnsignedTransaction): BitcoinTransaction =>
  readTransaction(RawTx.encode({ ...fieldsOf(transaction), segwitFlag: false, witnesses: undefined }));

export function fieldsOf({ coins, sponsors = [], outputs, tag }: UnsignedTransaction) {
  const { lockTime, sequence } = tag ? tagFields(tag) : { lockTime: 0, sequence: REPLACEABLE };
  const inputs = [...coins, ...sponsors].map(({ outpoint }, position) => {
    const { txid, index } = parseOutpoint(outpoint);
    const inputSequence = position === 0 ? sequence : REPLACEABLE;
    return { txid: Buffer.from(txid, "hex"), index, finalScriptSig: EMPTY, sequence: inputSequence };
  });
  return { version: 2, inputs, outputs: outputs.map(({ value, script }) => ({ amount: value, script })), lockTime };
}

/**
 * Returns a function for BIP 341's signature hashes with SIGHASH_DEFAULT: for the key path, or for the script with a
 * leaf hash (BIP 342). `firstScript` is the script of coins that have none stored. The library's function rehashes all
 * inputs for each one, which takes quadratic time.
 */
export function signatureHashes(
  transaction: UnsignedTransaction,
  firstScript: Bytes,
): (index: number, leafHash?: Bytes) => Bytes {
  const { version, inputs, outputs, lockTime } = fieldsOf(transaction);
  const spent = [...transaction.coins, ...(transaction.sponsors ?? [])];
  const commonPrefix = Buffer.concat([
    // The epoch and the hash type.
    Uint8Array.of(0, 0),
    littleEndian(version, 4),
    littleEndian(lockTime, 4),
    sha256(inputs.flatMap(({ txid, index }) => [txid.toReversed(), littleEndian(index, 4)])),
    sha256(spent.map(({ satoshis }) => littleEndian(satoshis, 8))),
    sha256(spent.flatMap(({ script = firstScript }) => [Uint8Array.of(script.length), script])),
    sha256(inputs.map(({ sequence }) => littleEndian(sequence, 4))),
    sha256(outputs.map((output) => RawOutput.encode(output))),
  ]);
  return (index, leafHash) => {
    const extension = leafHash ? [leafHash, NO_CODE_SEPARATOR] : [];
    return tagSchnorr(
      "TapSighash",
      commonPrefix,
      Uint8Array.of(leafHash ? 2 : 0), // The spend type: script path or key path.
      littleEndian(index, 4),
      ...extension,
    );
  };
}

const sha256 = (parts: readonly Bytes[]): Bytes => createHash("sha256").update(Buffer.concat(parts)).digest();

function littleEndian(value: number | bigint, length: 4 | 8): Bytes {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes.subarray(0, length);
}
