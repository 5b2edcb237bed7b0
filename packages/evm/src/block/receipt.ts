import { toCanonicalInteger } from "../bytes/integers.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, decodeRlp, type Rlp } from "../rlp/decode.ts";
import { encodeTyped, encodeTypedList, type RlpInput } from "../rlp/encode.ts";
import { trieRoot } from "../trie/root.ts";
import type { Bytes, Hash, Log } from "../types.ts";

/** The result of a transaction in its block. */
export interface Receipt {
  /** The transaction's type, 0 to 4. */
  readonly type: number;
  /** Undefined before Byzantium, where `stateRoot` takes its place. */
  readonly status?: 0 | 1;
  /** The state's root after this transaction. Only before Byzantium. */
  readonly stateRoot?: Hash;
  /** The gas used by this transaction and all earlier ones in the block. */
  readonly cumulativeGasUsed: bigint;
  readonly logsBloom: Bytes;
  readonly logs: readonly Log[];
}

/** Encodes a receipt as the block's receipt trie and `debug_getRawReceipts` have it. */
export const encodeReceipt = (receipt: Receipt): Bytes => encodeTyped(receipt.type, fieldsOf(receipt));

/** Encodes a block's receipts as they are stored: a list of strings, each as from `encodeReceipt`. */
export const packReceipts = (receipts: readonly Receipt[]): Bytes => encodeTypedList(receipts, fieldsOf);

function fieldsOf({ status, stateRoot, cumulativeGasUsed, logsBloom, logs }: Receipt): RlpInput {
  const written = logs.map(({ address, topics, data }) => [address, topics, data]);
  return [stateRoot ?? status ?? 0, cumulativeGasUsed, logsBloom, written];
}

/** Throws `malformed` for anything that `encodeReceipt` does not produce. */
export function decodeReceipt(bytes: Bytes): Receipt {
  const first = bytes[0] ?? 0;
  const type = first < 0x80 ? first : 0;
  const items = asRlpList(decodeRlp(type === 0 ? bytes : bytes.subarray(1)));
  const [outcome, logsBloom] = [asRlpBytes(items[0]), asRlpBytes(items[2])];
  if (items.length !== 4 || type > 4 || logsBloom.length !== 256)
    throw new EvmError("malformed", "A receipt has four fields, and a type of at most 4.");
  return {
    type,
    ...(outcome.length === 32 ? { stateRoot: outcome } : { status: readStatus(outcome) }),
    cumulativeGasUsed: toCanonicalInteger(asRlpBytes(items[1]), 8),
    logsBloom,
    logs: asRlpList(items[3]).map(readLog),
  };
}

export const receiptsRootOf = (receipts: readonly Receipt[]): Hash => packedReceiptsRoot(packReceipts(receipts));

export const packedReceiptsRoot = (packed: Bytes): Hash =>
  trieRoot(decodeRlp(packed, { maxItems: packed.length }) as Bytes[]);

function readStatus(bytes: Bytes): 0 | 1 {
  if (bytes.length === 0) return 0;
  if (bytes.length === 1 && bytes[0] === 1) return 1;
  throw new EvmError("malformed", "A receipt's status is 0 or 1.");
}

function readLog(item: Rlp): Log {
  const items = asRlpList(item);
  const [address, topics, data] = [asRlpBytes(items[0]), asRlpList(items[1]).map(asRlpBytes), asRlpBytes(items[2])];
  if (items.length !== 3 || address.length !== 20 || topics.length > 4 || topics.some(({ length }) => length !== 32))
    throw new EvmError("malformed", "A log is an address, at most four topics, and data.");
  return { address, topics, data };
}
