/** A branch or leaf page: a header, pointers to the nodes in key order, free space, and the nodes. */
import { NODE, NODE_FLAGS, OVERFLOW, PAGE } from "./layout.ts";

export type KeyOrder = (a: Buffer, b: Buffer) => number;

/** From `low` up to, but not including, `high`. */
export interface KeyRange {
  readonly low?: Buffer | undefined;
  readonly high?: Buffer | undefined;
}

/**
 * The offsets of the nodes in key order, or undefined if the page is malformed. LMDB leaves no gaps between nodes, so
 * they must fill the end of the page exactly. That shows a lost pointer or a wrong length without any other page.
 */
export function nodesOf(page: Buffer, isLeaf: boolean): Uint32Array | undefined {
  const [lower, upper] = [page.readUInt16LE(PAGE.lower), page.readUInt16LE(PAGE.upper)];
  if (lower === 0 || lower % 2 !== 0 || lower > upper || PAGE.header + upper > page.length) return undefined;
  const nodes = new Uint32Array(lower / 2).map((_, index) => PAGE.header + page.readUInt16LE(PAGE.header + 2 * index));
  let end = PAGE.header + upper;
  for (const node of nodes.toSorted()) {
    if (node !== end || node + NODE.key > page.length) return undefined;
    end = valueStart(page, node) + (isLeaf ? inlineBytes(page, node) : 0);
    end += end % 2;
  }
  return end === page.length ? nodes : undefined;
}

export const valueStart = (page: Buffer, node: number): number =>
  node + NODE.key + page.readUInt16LE(node + NODE.keyBytes);

export const keyOf = (page: Buffer, node: number): Buffer => page.subarray(node + NODE.key, valueStart(page, node));

export const childOf = (page: Buffer, node: number): number => page.readUIntLE(node, 6);

const inlineBytes = (page: Buffer, node: number): number =>
  page.readUInt16LE(node + NODE.flags) & NODE_FLAGS.overflow
    ? OVERFLOW.bytes
    : page.readUInt32LE(node + NODE.valueBytes);

export function areInOrder(keys: readonly Buffer[], { low, high }: KeyRange, compare: KeyOrder): boolean {
  const [first, last] = [keys[0], keys.at(-1)];
  if (low && first && compare(first, low) < 0) return false;
  if (high && last && compare(last, high) >= 0) return false;
  return keys.every((key, index) => index === 0 || compare(keys[index - 1] as Buffer, key) < 0);
}
