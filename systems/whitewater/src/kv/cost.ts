/** Computes an upper bound on what a write adds to the store's size and memory, before it is proposed to Raft. */
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from "../proto/kv.ts";
import {
  BUCKET_BYTES,
  buffersOfValue,
  type Footprint,
  heapOfKey,
  heapOfVersion,
  LEASE_BYTES,
} from "../store/footprint.ts";
import type { Store } from "../store/types.ts";

export type KeyRange = Pick<DeleteRangeRequest, "key" | "rangeEnd">;

/** `heapBytes` and `bufferBytes` count only what the write adds. Its deletions are listed separately. */
export interface WriteCost extends Footprint {
  /** Bytes that count towards the quota. */
  sizeBytes: number;
  heapBytes: number;
  bufferBytes: number;
  /** Keys that it deletes, besides those in `deletedRanges`. */
  deletedKeys: number;
  readonly deletedRanges: KeyRange[];
  /** Operations of a transaction, each of which has its own result. */
  ops: number;
}

type Lookup = Pick<Store, "valueBytesOf" | "lease">;

const noCost = (): WriteCost => ({
  sizeBytes: 0,
  heapBytes: 0,
  bufferBytes: 0,
  deletedKeys: 0,
  deletedRanges: [],
  ops: 0,
});

export const COST_OF_LEASE: WriteCost = { ...noCost(), sizeBytes: 64, heapBytes: LEASE_BYTES };

/** Counts the key as a new one. */
export function costOfPut(store: Lookup, { key, value, lease, ignoreValue }: PutRequest, cost = noCost()): WriteCost {
  const valueBytes = ignoreValue ? store.valueBytesOf(key) : value.length;
  cost.sizeBytes += key.length + valueBytes;
  cost.heapBytes += heapOfKey(key) + heapOfVersion(valueBytes, lease);
  cost.bufferBytes += BUCKET_BYTES + buffersOfValue(valueBytes);
  return cost;
}

export function costOfDeletion(range: KeyRange, cost = noCost()): WriteCost {
  if (range.rangeEnd === "") cost.deletedKeys++;
  else cost.deletedRanges.push(range);
  return cost;
}

export const costOfRevocation = (store: Lookup, id: bigint): WriteCost => ({
  ...noCost(),
  deletedKeys: store.lease(id)?.keys.size ?? 0,
});

/** Counts both branches, because only the log decides between them. */
export function costOfTxn(store: Lookup, { success, failure }: TxnRequest, cost = noCost()): WriteCost {
  for (const ops of [success, failure])
    for (const { requestPut, requestDeleteRange, requestTxn } of ops) {
      cost.ops++;
      if (requestPut !== undefined) costOfPut(store, requestPut, cost);
      if (requestDeleteRange !== undefined) costOfDeletion(requestDeleteRange, cost);
      if (requestTxn !== undefined) costOfTxn(store, requestTxn, cost);
    }
  return cost;
}

/**
 * A transaction may scan the whole store twice, plus this many keys. It blocks later writes on every member.
 * @limit whitewater: keys scanned by all ranges of one transaction. The limit is this figure plus twice the number of
 * keys in the store | the transaction is refused
 */
const MAX_SCANNED_KEYS = 32_000_000;

export function scansTooMuch(store: Pick<Store, "maxKeysIn">, request: TxnRequest): boolean {
  const scanned = scannedBy(store, request);
  return scanned > MAX_SCANNED_KEYS && scanned > MAX_SCANNED_KEYS + 2 * store.maxKeysIn("", "\0");
}

function scannedBy(store: Pick<Store, "maxKeysIn">, { compare, success, failure }: TxnRequest): number {
  const keysIn = (range: KeyRange | undefined): number =>
    range?.rangeEnd ? store.maxKeysIn(range.key, range.rangeEnd) : 0;
  const add = (sum: number, { requestRange, requestDeleteRange, requestTxn }: RequestOp): number =>
    sum + keysIn(requestRange) + keysIn(requestDeleteRange) + (requestTxn ? scannedBy(store, requestTxn) : 0);
  return compare.reduce((sum, each) => sum + keysIn(each), Math.max(success.reduce(add, 0), failure.reduce(add, 0)));
}
