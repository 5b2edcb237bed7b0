/** The bridge's key on Bitcoin, and the transactions that it signs. */
import { createHash } from "node:crypto";
import { type Bytes, EMPTY } from "@coracle/evm";
import { schnorr } from "@noble/curves/secp256k1.js";
import { RawTx } from "@scure/btc-signer";
import { RawOutput } from "@scure/btc-signer/script.js";
import { tagSchnorr, taprootTweakPrivKey } from "@scure/btc-signer/utils.js";
import { parseOutpoint } from "../bitcoin/block.ts";
import { bitcoinKey, networkOf, taprootOf } from "../bitcoin/keys.ts";
import type { Pause } from "./ledger.ts";
import { markerFields } from "./marker.ts";
import { scriptOf } from "./payout.ts";
import type { Unsigned } from "./plan.ts";

export interface Wallet {
  /** The address for deposits, and its script. */
  readonly address: string;
  readonly script: Bytes;
  /** The script of an address of the same chain. Undefined if the text is none. */
  scriptOf(address: string): Bytes | undefined;
  /** The same input always results in the same bytes. */
  sign(transaction: Unsigned): Promise<Bytes>;
}

/** Signals that the transaction may be replaced by one that pays more (BIP 125). */
const REPLACEABLE = 0xfffffffd;
const NO_RANDOMNESS = new Uint8Array(32);

/** `chain` is the name of the Bitcoin chain. Signing pauses after each input. */
export function openWallet(sequencersKey: Bytes, chain: string, pause: Pause): Wallet {
  const key = bitcoinKey(sequencersKey, "deposits");
  const { address, script } = taprootOf(key, chain);
  const tweaked = taprootTweakPrivKey(key);
  return {
    address,
    script,
    scriptOf: (text) => scriptOf(text, networkOf(chain)),
    async sign(transaction) {
      const hashFor = signatureHashes(transaction, script);
      const witnesses: Bytes[][] = [];
      for (const index of transaction.coins.keys()) {
        await pause();
        witnesses.push([schnorr.sign(hashFor(index), tweaked, NO_RANDOMNESS)]);
      }
      return RawTx.encode({ ...fieldsOf(transaction), segwitFlag: true, witnesses });
    },
  };
}

export function fieldsOf({ coins, outputs, marker }: Unsigned) {
  const { lockTime, sequence } = markerFields(marker);
  const inputs = coins.map(({ outpoint }, position) => {
    const { txid, index } = parseOutpoint(outpoint);
    const own = position === 0 ? sequence : REPLACEABLE;
    return { txid: Buffer.from(txid, "hex"), index, finalScriptSig: EMPTY, sequence: own };
  });
  return { version: 2, inputs, outputs: outputs.map(({ value, script }) => ({ amount: value, script })), lockTime };
}

/**
 * The hashes that BIP 341 signs for the key path with SIGHASH_DEFAULT. The library hashes all inputs again for each
 * one, which takes time with the square of their number.
 */
function signatureHashes(transaction: Unsigned, own: Bytes): (index: number) => Bytes {
  const { version, inputs, outputs, lockTime } = fieldsOf(transaction);
  const shared = Buffer.concat([
    Uint8Array.of(0, 0),
    littleEndian(version, 4),
    littleEndian(lockTime, 4),
    sha256(inputs.flatMap(({ txid, index }) => [txid.toReversed(), littleEndian(index, 4)])),
    sha256(transaction.coins.map(({ satoshis }) => littleEndian(satoshis, 8))),
    sha256(inputs.flatMap(() => [Uint8Array.of(own.length), own])),
    sha256(inputs.map(({ sequence }) => littleEndian(sequence, 4))),
    sha256(outputs.map((output) => RawOutput.encode(output))),
    Uint8Array.of(0),
  ]);
  return (index) => tagSchnorr("TapSighash", shared, littleEndian(index, 4));
}

const sha256 = (parts: readonly Bytes[]): Bytes => createHash("sha256").update(Buffer.concat(parts)).digest();

function littleEndian(value: number | bigint, length: 4 | 8): Bytes {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes.subarray(0, length);
}
