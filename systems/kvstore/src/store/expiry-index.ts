/** The keys of an expiry index in LMDB: the time (48 bit), then the key of the row that expires. */
import { allocate, EMPTY } from "../buffers.ts";
import type { RangeQuery } from "./keyspace.ts";
import type { ExpiringKey } from "./layer.ts";

const TIME_BYTES = 6;

export function indexKey(timeMs: number, key: Uint8Array = EMPTY): Buffer {
  const bytes = allocate(TIME_BYTES + key.length);
  bytes.writeUIntBE(timeMs, 0, TIME_BYTES);
  bytes.set(key, TIME_BYTES);
  return bytes;
}

/** Undefined for a key that is too short. */
export const expiringKeyIn = (bytes: Buffer): ExpiringKey | undefined =>
  bytes.length < TIME_BYTES
    ? undefined
    : { key: bytes.subarray(TIME_BYTES), expiresAt: bytes.readUIntBE(0, TIME_BYTES) };

/** Selects the entries after `after` that expire before `timeMs`. */
export const expiryRange = (after: ExpiringKey | undefined, timeMs?: number): RangeQuery => ({
  ...(after && { start: indexKey(after.expiresAt, after.key), afterStart: true }),
  ...(timeMs !== undefined && { end: indexKey(timeMs), includeEnd: false }),
});
