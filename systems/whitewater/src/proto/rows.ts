/**
 * A fast path for encoding lists of `KeyValue` (rows), which are most of what a server sends. It gives the same bytes
 * as the general encoder in half the time, because it computes the length first and copies nothing twice.
 */
import type { KeyValue } from "./kv.ts";
import { varintOf } from "./writer.ts";

/** Tags of mvccpb.KeyValue, in front of each field. */
const tags = { key: 0x0a, createRevision: 0x10, modRevision: 0x18, version: 0x20, value: 0x2a, lease: 0x30 } as const;

/** `field` is the list's number in its message, and less than 16. */
export function encodeRows(field: number, rows: readonly KeyValue[]): Buffer {
  const sizes = rows.map(sizeOfRow);
  let total = 0;
  for (const size of sizes) total += 1 + varintSize(size) + size;
  const target = Buffer.allocUnsafe(total);
  let offset = 0;
  for (let index = 0; index < rows.length; index++) {
    target[offset] = field * 8 + 2;
    offset = writeVarint(target, offset + 1, sizes[index]!);
    offset = writeRow(target, offset, rows[index]!);
  }
  return target;
}

/** Its length as a message, without the tag and the length that stand before it. */
export function sizeOfRow(row: KeyValue): number {
  const { key, createRevision, modRevision, version, lease } = row;
  const numbers = numberSize(createRevision) + numberSize(modRevision) + numberSize(version);
  const leaseSize = lease === 0n ? 0 : 1 + varintOf(lease).length;
  return numbers + bytesSize(key.length) + bytesSize(valueBytesOf(row)) + leaseSize;
}

/** Prefers `length`, which the store's `KeyVersion` has, because its `value` getter allocates a buffer. */
export const valueBytesOf = (row: KeyValue & { readonly length?: number }): number => row.length ?? row.value.length;

/** Returns the position after it. */
export function writeRow(target: Buffer, start: number, row: KeyValue): number {
  const { key, value, lease } = row;
  let offset = start;
  if (key.length > 0) {
    offset = writeNumber(target, offset, tags.key, key.length);
    offset += target.write(key, offset, key.length, "latin1");
  }
  offset = writeNumber(target, offset, tags.createRevision, row.createRevision);
  offset = writeNumber(target, offset, tags.modRevision, row.modRevision);
  offset = writeNumber(target, offset, tags.version, row.version);
  if (value.length > 0) {
    offset = writeNumber(target, offset, tags.value, value.length);
    target.set(value, offset);
    offset += value.length;
  }
  if (lease === 0n) return offset;
  const leaseVarint = varintOf(lease);
  target[offset] = tags.lease;
  target.set(leaseVarint, offset + 1);
  return offset + 1 + leaseVarint.length;
}

/** A field that is 0 or empty takes no bytes. */
const numberSize = (value: number): number => (value === 0 ? 0 : 1 + varintSize(value));
const bytesSize = (length: number): number => (length === 0 ? 0 : 1 + varintSize(length) + length);

export function varintSize(value: number): number {
  let size = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) size++;
  return size;
}

function writeNumber(target: Buffer, offset: number, tag: number, value: number): number {
  if (value === 0) return offset;
  target[offset] = tag;
  return writeVarint(target, offset + 1, value);
}

export function writeVarint(target: Buffer, start: number, value: number): number {
  let offset = start;
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) target[offset++] = (rest % 128) | 128;
  target[offset] = rest;
  return offset + 1;
}
