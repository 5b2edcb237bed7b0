/**
 * A branch or leaf page: a header, pointers to the nodes in key order, free space, and the nodes. Pages are read in
 * place, because a view of a short row costs more than all of its checks.
 */
import { int64At, NODE, NODE_FLAGS, OVERFLOW, PAGE } from "./layout.ts";

/** The `leaf` of a row that lies in none. */
export const NO_LEAF: number = 0;
let lastLeaf = NO_LEAF;

/** Where a row lies. The object and its buffers are reused for the next row. */
export class PageRow {
  /** Has the key. */
  page: Buffer = Buffer.alloc(0);
  keyStart = 0;
  keyEnd = 0;
  /** Has the value. Unless that is large, this is `page`, and the value follows the key. */
  bytes: Buffer = this.page;
  start = 0;
  end = 0;
  /** Another number whenever `page` has other content, for visitors that work on a whole leaf at once. */
  leaf = NO_LEAF;

  static of(key: Buffer, value: Buffer): PageRow {
    return Object.assign(new PageRow(), { page: key, keyEnd: key.length, bytes: value, end: value.length });
  }

  /** Call this before the rows of each leaf, which `countNodes` must have accepted. */
  enterLeaf(): void {
    this.leaf = ++lastLeaf;
  }

  moveTo(page: Buffer, node: number, largeValue: Buffer | undefined): this {
    this.page = page;
    this.keyStart = node + NODE.key;
    this.keyEnd = valueStart(page, node);
    this.bytes = largeValue ?? page;
    this.start = largeValue ? 0 : this.keyEnd;
    this.end = this.start + valueBytesOf(page, node);
    return this;
  }

  /** Visits the rows of this leaf whose values follow their keys, by ascending offset. */
  forEachInLeaf(visit: (keyStart: number, keyEnd: number, end: number) => void): void {
    const { page } = this;
    for (let node = PAGE.header + uint16At(page, PAGE.upper); node < page.length;) {
      const keyEnd = valueStart(page, node);
      const end = keyEnd + inlineBytes(page, node);
      if (flagsOf(page, node) === 0) visit(node + NODE.key, keyEnd, end);
      node = end + (end & 1);
    }
  }

  key(skippedBytes = 0): Buffer {
    return this.page.subarray(this.keyStart + skippedBytes, this.keyEnd);
  }

  value(): Buffer {
    return this.bytes.subarray(this.start, this.end);
  }
}

/** Returns what is wrong with the row, as a lower-case phrase. */
export type VisitRow = (row: PageRow) => string | undefined;

/** Compares the key of a node with the bytes of `other` from `start` to `end`. */
export type KeyOrder = (page: Buffer, node: number, other: Buffer, start: number, end: number) => number;

/** From `low` up to, but not including, `high`. */
export interface KeyRange {
  readonly low?: Buffer | undefined;
  readonly high?: Buffer | undefined;
}

export const byteOrder: KeyOrder = (page, node, other, start, end) => {
  const length = uint16At(page, node + NODE.keyBytes);
  const shared = Math.min(length, end - start);
  for (let i = 0; i < shared; i++) {
    const difference = (page[node + NODE.key + i] as number) - (other[start + i] as number);
    if (difference !== 0) return difference;
  }
  return length - (end - start);
};

export const integerOrder: KeyOrder = (page, node, other, start, end) =>
  uint16At(page, node + NODE.keyBytes) === 8 && end - start === 8
    ? int64At(page, node + NODE.key) - int64At(other, start)
    : 0;

/** By offset in a page: 1 where a pointer leads. All 0 between calls. */
const pointedAt = new Uint8Array(PAGE.header + 2 ** 16);

/**
 * The number of nodes, or undefined if the page is malformed. LMDB leaves no gaps between nodes, so they must fill the
 * end of the page exactly. That shows a lost pointer or a wrong length without any other page.
 */
export function countNodes(page: Buffer, isLeaf: boolean): number | undefined {
  const lower = uint16At(page, PAGE.lower);
  const upper = uint16At(page, PAGE.upper);
  if (lower === 0 || lower % 2 !== 0 || lower > upper || PAGE.header + upper > page.length) return undefined;
  const count = lower >> 1;
  for (let index = 0; index < count; index++) pointedAt[nodeAt(page, index)] = 1;
  let node = PAGE.header + upper;
  let found = 0;
  for (; node + NODE.key <= page.length && pointedAt[node] === 1; found++) {
    pointedAt[node] = 0;
    node = valueStart(page, node) + (isLeaf ? inlineBytes(page, node) : 0);
    node += node & 1;
  }
  if (found === count && node === page.length) return count;
  pointedAt.fill(0);
  return undefined;
}

const uint16At = (bytes: Buffer, at: number): number => (bytes[at] as number) | ((bytes[at + 1] as number) << 8);

export const nodeAt = (page: Buffer, index: number): number => PAGE.header + uint16At(page, PAGE.header + 2 * index);

export const flagsOf = (page: Buffer, node: number): number => uint16At(page, node + NODE.flags);

export const valueStart = (page: Buffer, node: number): number =>
  node + NODE.key + uint16At(page, node + NODE.keyBytes);

export const valueBytesOf = (page: Buffer, node: number): number =>
  uint16At(page, node + NODE.valueBytes) + uint16At(page, node + NODE.valueBytes + 2) * 0x10000;

export const keyOf = (page: Buffer, node: number): Buffer => page.subarray(node + NODE.key, valueStart(page, node));

export const childOf = (page: Buffer, node: number): number => page.readUIntLE(node, 6);

const inlineBytes = (page: Buffer, node: number): number =>
  flagsOf(page, node) & NODE_FLAGS.overflow ? OVERFLOW.bytes : valueBytesOf(page, node);

/** Of the nodes from `first` up to, but not including, `count`. */
export function areInOrder(page: Buffer, first: number, count: number, range: KeyRange, compare: KeyOrder): boolean {
  if (first >= count) return true;
  const { low, high } = range;
  let previous = nodeAt(page, first);
  if (low && compare(page, previous, low, 0, low.length) < 0) return false;
  for (let index = first + 1; index < count; index++) {
    const node = nodeAt(page, index);
    if (compare(page, previous, page, node + NODE.key, valueStart(page, node)) >= 0) return false;
    previous = node;
  }
  return !high || compare(page, previous, high, 0, high.length) < 0;
}
