/**
 * The largest and slowest valid JSON-RPC requests, as load for `coracle drill`. They need no coins and change nothing.
 */

import { pointFromScalar } from "tiny-secp256k1";
import { withChecksum } from "../address/descriptor.ts";
import { witnessScript } from "../address/scripts.ts";
import { encodeWif } from "../address/wif.ts";
import { regtest } from "../consensus/params.ts";
import { hash160, hashText, sha256 } from "../primitives/hash.ts";
import { encodeTransaction, type Transaction } from "../primitives/transaction.ts";
import { createPsbt, formatPsbt } from "../psbt/psbt.ts";

export interface HeavyCall {
  /** One call or a batch. `tip` is the hash of a block. */
  readonly body: (tip: string) => unknown;
  /** How many clients send it. Default: one. */
  readonly clients?: number;
  /** Whether they leave their answers unread. */
  readonly isUnread?: boolean;
  /** The JSON-RPC error code that is expected. Default: a result is expected. */
  readonly refusal?: number;
}

/** A ranged descriptor. Its key is valid on both devnet and regtest. */
const RANGED = withChecksum(
  "wpkh(tpubD6NzVbkrYhZ4WaWSyoBvQwbpLkojyoTZPRsgXELWz3Popb3qkjcJyJUGLnL4qHHoQvao8ESaAstxYSnhyswJ76uZPStJRJCTKvosUCJZL5B/*)",
);
const privateKey = sha256(Buffer.from("drill"));
const script = witnessScript(0, hash160(Buffer.from(pointFromScalar(privateKey)!)));

const call = (method: string, ...params: unknown[]): object => ({ jsonrpc: "2.0", id: 1, method, params });
const hex = (tx: Transaction): string => encodeTransaction(tx).toString("hex");

/** Spends coins that don't exist. */
const transaction = (inputs: number, outputs: number): Transaction => ({
  version: 2,
  inputs: Array.from({ length: inputs }, (_, index) => ({
    prevout: { hash: sha256(script), index },
    script: Buffer.alloc(0),
    sequence: 0,
    witness: [],
  })),
  outputs: Array(outputs).fill({ value: 1000, script }),
  lockTime: 0,
});

function signing(inputs: number): object {
  const tx = transaction(inputs, 1);
  const spent = tx.inputs.map(({ prevout: { hash, index } }) => ({
    txid: hashText(hash),
    vout: index,
    scriptPubKey: script.toString("hex"),
    amount: 1,
  }));
  return call("signrawtransactionwithkey", hex(tx), [encodeWif({ privateKey, compressed: true }, regtest)], spent);
}

export const HEAVY_CALLS: Readonly<Record<string, HeavyCall>> = {
  "decoding a transaction of 5 MB": { body: () => call("decoderawtransaction", hex(transaction(1, 160_000))) },
  "decoding 8 PSBTs of a whole block at once": {
    body: () => call("decodepsbt", formatPsbt(createPsbt(transaction(1, 32_000)))),
    clients: 8,
  },
  "signing 1,400 inputs": { body: () => signing(1400) },
  "deriving 10,000 addresses": { body: () => call("deriveaddresses", RANGED, 9999) },
  "scanning all coins for 5,000 scripts": {
    body: () => call("scantxoutset", "start", [{ desc: RANGED, range: 4999 }]),
  },
  "hashing all coins": { body: () => call("gettxoutsetinfo", "muhash") },
  "checking 1,000 blocks": { body: () => call("verifychain", 4, 1000) },
  "16 batches of 1,000 blocks at once": { body: (tip) => Array(1000).fill(call("getblock", tip, 3)), clients: 16 },
  "listing the mempool 32 times at once": { body: () => call("getrawmempool", true), clients: 32 },
  "100 answers of 10 MB that nobody reads": { body: () => call("echo", "x".repeat(1e7)), clients: 100, isUnread: true },
  "3 million values, which are refused": { body: () => call("echo", Array(3e6).fill({})), refusal: -32700 },
};

export interface HeavyFigures {
  /** The longest wait for the answer to a small request. */
  readonly silenceMs: number;
}
