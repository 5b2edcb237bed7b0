/** The keys of an expiry index in LMDB: the time (48 bit), then the key of the row that expires. */
import { allocate, EMPTY } from "../../buffers.ts";
import type { RangeQuery } from "../keyspace.ts";
import type { ExpiringKey } from "../memtable/layer.ts";

export const INDEX_TIME_BYTES = 6;

export function indexKey(timeMs: number, key: Uint8Array = EMPTY): Buffer {
  const bytes = allocate(INDEX_TIME_BYTES + key.length);
  bytes.writeUIntBE(timeMs, 0, INDEX_TIME_BYTES);
  bytes.set(key, INDEX_TIME_BYTES);
  return bytes;
}

/** Undefined for a key that is too short. */
export const expiringKeyIn = (bytes: Buffer): ExpiringKey | undefined =>
  bytes.length < INDEX_TIME_BYTES
    ? undefined
    : { key: bytes.subarray(INDEX_TIME_BYTES), expiresAt: bytes.readUIntBE(0, INDEX_TIME_BYTES) };

/** Selects the entries after `after` that expire before `timeMs`. */
export const expiryRange = (after: ExpiringKey | undefined, timeMs?: number): RangeQuery => ({
  ...(after && { start: indexKey(after.expiresAt, after.key), afterStart: true }),
  ...(timeMs !== undefined && { end: indexKey(timeMs), includeEnd: false }),
});
