/**
 * Reads and edits "runs": byte strings of length-prefixed items. Small collections (head.ts) and the leaves of a B+
 * tree (counted-btree.ts) consist of them.
 */

import type { Buffer } from "node:buffer";
import { allocate, copyRange, EMPTY } from "../../buffers.ts";
import { INCONSISTENT_COLLECTION } from "../../errors.ts";
import { type Span, sizedLength, varintAt, varintEnd, writeSized } from "../encoding/bytes.ts";
import { Views } from "../encoding/views.ts";
import { chargeMemory, chargeSteps, OBJECT_BYTES } from "../meter.ts";

/** A node's capacity: small enough to rewrite with every change, large enough to keep the tree flat. */
const MAX_ENTRIES = 64;
const MAX_BYTES = 2048;

/** A single entry may have any length. */
export const fitsInNode = (entries: number, bytes: number): boolean =>
  entries <= 1 || (entries <= MAX_ENTRIES && bytes <= MAX_BYTES);

/** Where in a node entries were just added. A split leaves room there for the next ones. */
export type Side = "start" | "middle" | "end";

/**
 * Divides the entries into pieces that fit. If the node grows at one end, the other pieces are filled completely;
 * otherwise every piece keeps some room.
 */
export function splitToFit<T>(entries: readonly T[], bytesOf: (entry: T) => number, side: Side): T[][] {
  if (side === "start")
    return splitToFit([...entries].reverse(), bytesOf, "end")
      .map((piece) => piece.reverse())
      .reverse();
  const totalBytes = entries.reduce((sum, entry) => sum + bytesOf(entry), 0);
  const pieceCount =
    side === "end" ? 1 : Math.max(2, Math.ceil(entries.length / MAX_ENTRIES), Math.ceil(totalBytes / MAX_BYTES));
  const maxEntries = side === "end" ? MAX_ENTRIES : Math.ceil(entries.length / pieceCount);
  const maxBytes = side === "end" ? MAX_BYTES : Math.ceil(totalBytes / pieceCount);
  const pieces: T[][] = [];
  let leftBytes = 0;
  for (const entry of entries) {
    const piece = pieces.at(-1);
    const bytes = bytesOf(entry);
    if (piece && piece.length < maxEntries && bytes <= leftBytes) piece.push(entry);
    else {
      pieces.push([entry]);
      leftBytes = maxBytes;
    }
    leftBytes -= bytes;
  }
  return pieces;
}

export const runBytes = (items: readonly Uint8Array[]): number =>
  items.reduce((size, item) => size + sizedLength(item), 0);

/** Returns the offset after the items. */
export function writeRun(target: Buffer, items: readonly Uint8Array[], offset: number): number {
  let at = offset;
  for (const item of items) at = writeSized(target, item, at);
  return at;
}

export const encodeRun = (items: readonly Uint8Array[]): Buffer => spliceRun(EMPTY, 0, 0, items);

/** The run with its bytes `from` (inclusive) to `to` (exclusive) replaced by the items. */
export function spliceRun(run: Buffer, from: number, to: number, items: readonly Uint8Array[]): Buffer {
  if (!(from >= 0 && from <= to && to <= run.length)) throw INCONSISTENT_COLLECTION;
  const length = run.length - (to - from) + runBytes(items);
  chargeSteps(0, length);
  const next = allocate(length);
  copyRange(next, 0, run, 0, from);
  copyRange(next, writeRun(next, items, from), run, to, run.length);
  return next;
}

export function itemEnd(run: Buffer, start: number): number {
  const first = run[start] as number;
  return first < 0x80 ? start + 1 + first : varintEnd(run, start) + varintAt(run, start);
}

export function itemAt(run: Buffer, start: number): Buffer {
  const from = varintEnd(run, start);
  return run.subarray(from, from + varintAt(run, start));
}

/** Like `itemAt`, but faster for several items of one run. */
export function itemIn(run: Views, start: number): Buffer {
  const from = varintEnd(run.bytes, start);
  if (from > run.bytes.length) throw INCONSISTENT_COLLECTION;
  if (run.bytes[start] === 0) return EMPTY;
  return run.of(from, Math.min(varintAt(run.bytes, start), run.bytes.length - from));
}

/** Where the item at this index begins, counted from the item that begins at `start`. */
export function itemOffset(run: Buffer, index: number, start = 0): number {
  let at = start;
  for (let left = index; left > 0; left--) at = itemEnd(run, at);
  return at;
}

/** Like `itemOffset`, for an item that must be in the span. Other keys' rows lie behind that. */
export function itemOffsetIn({ bytes, start, end }: Span, index: number): number {
  let at = start;
  for (let left = index; left > 0 && at < end; left--) at = itemEnd(bytes, at);
  if (!(index >= 0 && at < end && itemEnd(bytes, at) <= end)) throw INCONSISTENT_COLLECTION;
  return at;
}

/** Where each item begins and, as the last entry, where the last item ends. */
export function itemOffsets(run: Buffer): number[] {
  const starts: number[] = [];
  for (let at = 0; at < run.length; at = itemEnd(run, at)) starts.push(at);
  starts.push(run.length);
  return starts;
}

export function countItems(run: Buffer): number {
  let count = 0;
  for (let at = 0; at < run.length; at = itemEnd(run, at)) count++;
  return count;
}

/** A run with copies of up to `count` items, from the one at this index on. */
export function copyItems(span: Span, index: number, count: number): Buffer {
  const { bytes, end } = span;
  const from = itemOffsetIn(span, index);
  let to = from;
  for (let left = count; left > 0 && to < end; left--) to = itemEnd(bytes, to);
  if (!(to <= end)) throw INCONSISTENT_COLLECTION;
  const copy = allocate(to - from);
  copyRange(copy, 0, bytes, from, to);
  return copy;
}

export function decodeRun(run: Buffer): Buffer[] {
  const views = new Views(run);
  const items: Buffer[] = [];
  for (let at = 0; at < run.length; at = itemEnd(run, at)) items.push(itemIn(views, at));
  chargeSteps(items.length / 8);
  chargeMemory((items.length * OBJECT_BYTES) / 2);
  return items;
}

/** Compares the item that begins at `start` with `other`: negative when the item sorts first. */
export const compareItemAt = (run: Buffer, start: number, other: Uint8Array): number =>
  compareSpan(run, varintEnd(run, start), varintAt(run, start), other);

/** Like `Buffer.compare` for a part of `run`. A loop is faster than making a view, since most items differ early. */
export function compareSpan(run: Buffer, from: number, length: number, other: Uint8Array): number {
  const common = Math.min(length, other.length);
  for (let i = 0; i < common; i++) {
    const difference = (run[from + i] as number) - (other[i] as number);
    if (difference !== 0) return difference;
  }
  return length - other.length;
}

/** Whether the item at `start` equals `other`. Compares backwards, since similar names mostly differ at the end. */
export function isItemAt(run: Buffer, start: number, other: Uint8Array): boolean {
  if (varintAt(run, start) !== other.length) return false;
  const from = varintEnd(run, start);
  for (let i = other.length - 1; i >= 0; i--) if (run[from + i] !== other[i]) return false;
  return true;
}

/** The indexes at which the item occurs, in ascending order. */
export function indexesInRun(run: Buffer, item: Uint8Array): number[] {
  const indexes: number[] = [];
  let index = 0;
  for (let at = 0; at < run.length; at = itemEnd(run, at), index++) if (isItemAt(run, at, item)) indexes.push(index);
  chargeSteps(index / 8);
  return indexes;
}

/** Binary search: the first index from 0 to `size` from which on `predicate` is true. */
export function firstIndex(size: number, predicate: (index: number) => boolean): number {
  let [low, high] = [0, size];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (predicate(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
