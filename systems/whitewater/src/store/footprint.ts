/**
 * What the store's parts take in memory. The figures are those of V8 on 64 bits, and a test compares them with a real
 * heap. They are counted instead of measured, because a measurement includes garbage, and so says little.
 */
import { MAX_SHARED_BYTES } from "@coracle/base/slabs";
import type { VersionRow } from "./records.ts";

export interface Footprint {
  /** Bytes of the JavaScript heap. */
  readonly heapBytes: number;
  /** Bytes outside of it. */
  readonly bufferBytes: number;
}

/** A `KeyVersion`, and its place in the history. A deletion takes no more than this. */
export const VERSION_BYTES = 124;
/** A key's string header, and its entries in the hash index and in the sorted index. */
const KEY_BYTES = 44;
/** A key's share of the hash index, at its lowest load factor. */
export const BUCKET_BYTES = 32;
/** A lease's id in a revision, and the key's place in that lease. */
const ATTACHMENT_BYTES = 64;
/** The objects of a value that has a buffer of its own. */
const BUFFER_BYTES = 256;
/** A lease, its deadline, and its copy while a snapshot is written. */
export const LEASE_BYTES = 640;

/** V8 stores a larger integer in an object of its own. */
const MAX_SMALL_INTEGER = 2 ** 31 - 1;
const NUMBER_BYTES = 16;

/** What a version's revision numbers take beyond `VERSION_BYTES`, as after a restore that raised the revision. */
export const heapOfRevisions = (createRevision: number, modRevision: number): number =>
  NUMBER_BYTES * (Number(createRevision > MAX_SMALL_INTEGER) + Number(modRevision > MAX_SMALL_INTEGER));

export const heapOfKey = (key: string): number => KEY_BYTES + key.length;

export const heapOfVersion = (valueBytes: number, lease: bigint): number =>
  VERSION_BYTES + (valueBytes > MAX_SHARED_BYTES ? BUFFER_BYTES : 0) + (lease === 0n ? 0 : ATTACHMENT_BYTES);

/** Includes the unused end of a slab (a buffer shared by small values), which is half a value on average. */
export const buffersOfValue = (valueBytes: number): number =>
  valueBytes > MAX_SHARED_BYTES ? valueBytes : valueBytes + ((valueBytes * valueBytes) >>> 17);

/** What the quota counts for a revision, besides its key and its value. */
export const QUOTA_BYTES_PER_VERSION = 64;

export interface StoreSize extends Footprint {
  /** As the quota counts it. */
  readonly sizeBytes: number;
}

export const emptySize = () => ({ sizeBytes: 0, heapBytes: 0, bufferBytes: 0 });

export const quotaBytesOf = ({ key, value }: VersionRow): number => key.length + value.length + QUOTA_BYTES_PER_VERSION;

/** Adds what `Keyspace.load` would, without loading the row. */
export function addRow(size: ReturnType<typeof emptySize>, row: VersionRow, isNewKey: boolean): void {
  const { key, value, lease, createRevision, modRevision } = row;
  size.sizeBytes += quotaBytesOf(row);
  size.heapBytes += heapOfVersion(value.length, lease) + heapOfRevisions(createRevision, modRevision);
  size.bufferBytes += buffersOfValue(value.length);
  if (!isNewKey) return;
  size.heapBytes += heapOfKey(key);
  size.bufferBytes += BUCKET_BYTES;
}

export const NO_FOOTPRINT: Footprint = { heapBytes: 0, bufferBytes: 0 };

export const plus = (a: Footprint, b: Footprint): Footprint => ({
  heapBytes: a.heapBytes + b.heapBytes,
  bufferBytes: a.bufferBytes + b.bufferBytes,
});

export const minus = (a: Footprint, b: Footprint): Footprint => ({
  heapBytes: a.heapBytes - b.heapBytes,
  bufferBytes: a.bufferBytes - b.bufferBytes,
});
