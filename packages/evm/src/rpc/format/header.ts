import type { Header } from "../../backend.ts";
import { toHex, toQuantity } from "../../bytes/hex.ts";
import type { Hash } from "../../types.ts";

export type Json = Readonly<Record<string, unknown>>;

/** Formats a header for `newHeads` and `eth_getHeaderBy*`. Leaves out fields of forks that are not active yet. */
export function formatHeader(header: Header, hash: Hash): Json {
  const quantity = (name: keyof Header, value: bigint | undefined) =>
    value !== undefined && { [name]: toQuantity(value) };
  const bytes = (name: keyof Header, value: Uint8Array | undefined) => value !== undefined && { [name]: toHex(value) };
  return {
    number: toQuantity(header.number),
    hash: toHex(hash),
    parentHash: toHex(header.parentHash),
    nonce: toHex(header.nonce),
    mixHash: toHex(header.mixHash),
    sha3Uncles: toHex(header.ommersHash),
    logsBloom: toHex(header.logsBloom),
    stateRoot: toHex(header.stateRoot),
    miner: toHex(header.coinbase),
    difficulty: toQuantity(header.difficulty),
    extraData: toHex(header.extraData),
    gasLimit: toQuantity(header.gasLimit),
    gasUsed: toQuantity(header.gasUsed),
    timestamp: toQuantity(header.timestamp),
    transactionsRoot: toHex(header.transactionsRoot),
    receiptsRoot: toHex(header.receiptsRoot),
    ...quantity("baseFeePerGas", header.baseFeePerGas),
    ...bytes("withdrawalsRoot", header.withdrawalsRoot),
    ...quantity("blobGasUsed", header.blobGasUsed),
    ...quantity("excessBlobGas", header.excessBlobGas),
    ...bytes("parentBeaconBlockRoot", header.parentBeaconBlockRoot),
    ...bytes("requestsHash", header.requestsHash),
  };
}
