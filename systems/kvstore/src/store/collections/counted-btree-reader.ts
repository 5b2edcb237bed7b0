/**
 * Reads a counted B+ tree that holds the items of a large list or sorted set by their index. Inner nodes
 * count the items below each child, so that the millionth item is found, added and removed in a few steps. Each node is
 * a database row (parts.ts). The counts change with every item, while the list of children seldom does. So counts are
 * stored apart from the children, and changed in place.
 *
 *     NODES   id (48 bit)    a leaf: length-prefixed items (a "run", runs.ts)
 *                            an inner node: children (16 bit) | (id (48 bit) | separator end (32 bit))* | separators
 *     COUNTS  id (48 bit)    (count (48 bit))*
 *
 * In a sorted sequence, a child's separator key is at most its first item, and greater than every item
 * before it. The first child's separator is never read. Nodes that have become small are not merged. Each has at least
 * one item, so there are never more nodes than items.
 *
 * Earlier versions could leave a head that counts more items than the nodes hold. So no count is trusted further than
 * the node's own bytes go.
 */

import { Buffer } from "node:buffer";
import { allocate, copyOf, EMPTY } from "../../buffers.ts";
import { INCONSISTENT_COLLECTION } from "../../errors.ts";
import { type Span, setUint48, spanOf, uint32At, uint48At, viewOf } from "../encoding/bytes.ts";
import { Views } from "../encoding/views.ts";
import { chargeMemory, chargeSteps, OBJECT_BYTES } from "../meter.ts";
import type { PartsReader } from "./parts.ts";
import {
  compareItemAt,
  compareSpan,
  copyItems,
  countItems,
  indexesInRun,
  itemAt,
  itemEnd,
  itemIn,
  itemOffsetIn,
  itemOffsets,
} from "./runs.ts";

export const NODES = 1;
export const COUNTS = 2;
export const ID_BYTES = 6;
export const CHILD_BYTES = ID_BYTES + 4;
const EMPTY_SPAN = spanOf(Buffer.alloc(0));

/** The root of the tree, which is stored in the metadata of the collection's head. */
export interface Root {
  readonly id: number;
  /** How many levels are above the leaves. */
  readonly height: number;
  readonly lastId: number;
}

export function rootIn(typeMeta: Buffer): Root {
  return { id: uint48At(typeMeta, 1), height: typeMeta[0] ?? 0, lastId: uint48At(typeMeta, 1 + ID_BYTES) };
}

export function rootBytes({ id, height, lastId }: Root): Buffer {
  const typeMeta = allocate(1 + 2 * ID_BYTES);
  typeMeta[0] = height;
  setUint48(typeMeta, id, 1);
  setUint48(typeMeta, lastId, 1 + ID_BYTES);
  return typeMeta;
}

export class CountedBTreeReader {
  readonly #parts: PartsReader;
  root: Root;
  protected itemCount: number;

  constructor(parts: PartsReader, root: Root, size: number) {
    this.#parts = parts;
    this.root = root;
    this.itemCount = size;
  }

  get size(): number {
    return this.itemCount;
  }

  at(index: number): Buffer {
    const { leaf, first } = this.#leafAt(index);
    return copyOf(meteredItem(itemAt(leaf.bytes, itemOffsetIn(leaf, index - first))));
  }

  /**
   * Up to `limit` items from an index to the end or, in reverse, to the start. Finish iterating before you change
   * anything. The items are copied from each leaf, so that later in-place changes do not affect them.
   */
  *from(index: number, isReverse = false, limit = Number.POSITIVE_INFINITY): Generator<Buffer> {
    for (let next = index, left = limit; left > 0 && next >= 0 && next < this.itemCount;) {
      const { leaf, first } = this.#leafAt(next);
      const max = isReverse ? Math.min(left, next - first + 1) : left;
      const run = new Views(copyItems(leaf, next - first - (isReverse ? max - 1 : 0), max));
      const starts = itemOffsets(run.bytes);
      const count = starts.length - 1;
      if (isReverse && count < max) throw INCONSISTENT_COLLECTION;
      for (let i = 0; i < count; i++) yield meteredItem(itemIn(run, starts[isReverse ? count - 1 - i : i] as number));
      next += isReverse ? -count : count;
      left -= count;
    }
  }

  /** Searches each leaf where it is, since making its items would take ten times as long. */
  *search(item: Buffer, isReverse: boolean, limit = Number.POSITIVE_INFINITY): Generator<number> {
    const { size } = this;
    for (let searched = 0; searched < Math.min(limit, size);) {
      const { leaf, first } = this.#leafAt(isReverse ? size - 1 - searched : searched);
      const run = viewOf(leaf);
      const end = first + countItems(run);
      if (end <= (isReverse ? size - 1 - searched : searched)) throw INCONSISTENT_COLLECTION;
      const found = indexesInRun(run, item);
      for (const index of isReverse ? found.reverse() : found) yield first + index;
      searched = isReverse ? size - first : end;
    }
  }

  /** How many items of a sorted sequence are less than `item`. */
  rankOf(item: Buffer): number {
    let { id, height } = this.root;
    let index = 0;
    for (; height > 0; height--) {
      const node = this.innerNode(id);
      const child = node.childForItem(item);
      index += node.itemsBefore(child);
      id = node.childId(child);
    }
    const { bytes, start, end } = this.nodeBytes(id);
    for (let at = start; at < end && compareItemAt(bytes, at, item) < 0; at = itemEnd(bytes, at)) index++;
    return index;
  }

  /** The leaf that has the index, and the index of the leaf's first item. */
  #leafAt(index: number): { readonly leaf: Span; readonly first: number } {
    let { id, height } = this.root;
    let first = 0;
    for (; height > 0; height--) {
      const node = this.innerNode(id);
      const { child, itemsBefore } = node.childForIndex(index - first);
      first += itemsBefore;
      id = node.childId(child);
    }
    return { leaf: this.nodeBytes(id), first };
  }

  protected nodeBytes(id: number): Span {
    const node = this.#parts.find(NODES, id);
    if (!node && this.itemCount > 0) this.#parts.throwMissing(NODES, id);
    return node ?? EMPTY_SPAN;
  }

  protected innerNode(id: number): InnerNode {
    return new InnerNode(this.nodeBytes(id), this.#parts.find(COUNTS, id) ?? this.#parts.throwMissing(COUNTS, id));
  }
}

function meteredItem(item: Buffer): Buffer {
  chargeSteps(0.25);
  chargeMemory(OBJECT_BYTES + item.length);
  return item;
}

export interface Child {
  readonly id: number;
  readonly count: number;
  readonly separator: Buffer;
}

export class InnerNode {
  readonly size: number;
  readonly #bytes: Buffer;
  readonly #childTableOffset: number;
  readonly #counts: Span;

  constructor({ bytes, start, end }: Span, counts: Span) {
    this.#bytes = bytes;
    this.#childTableOffset = start + 2;
    this.#counts = counts;
    this.size = (counts.end - counts.start) / ID_BYTES;
    const hasChildren = this.size > 0 && this.#separatorOffset(0) <= end && this.#separatorOffset(this.size) === end;
    if (!hasChildren) throw INCONSISTENT_COLLECTION;
  }

  childId(child: number): number {
    return uint48At(this.#bytes, this.#childTableOffset + child * CHILD_BYTES);
  }

  itemsUnder(child: number): number {
    return uint48At(this.#counts.bytes, this.#counts.start + child * ID_BYTES);
  }

  /** Changes the count in place. The counts must come from `CollectionParts.findWritable`. */
  addToCount(child: number, difference: number): void {
    setUint48(this.#counts.bytes, this.itemsUnder(child) + difference, this.#counts.start + child * ID_BYTES);
  }

  itemsBefore(child: number): number {
    let sum = 0;
    for (let i = 0; i < child; i++) sum += this.itemsUnder(i);
    return sum;
  }

  /** The child that holds the index, and the number of items before it. An index past the end gives the last child. */
  childForIndex(index: number): { readonly child: number; readonly itemsBefore: number } {
    const { bytes, start, end } = this.#counts;
    let child = 0;
    let itemsBefore = 0;
    for (let at = start; at < end - ID_BYTES; at += ID_BYTES, child++) {
      const after = itemsBefore + uint48At(bytes, at);
      if (index < after) break;
      itemsBefore = after;
    }
    return { child, itemsBefore };
  }

  childForItem(item: Buffer): number {
    const bytes = this.#bytes;
    const separatorsAt = this.#separatorOffset(0);
    let low = 0;
    for (let high = this.size - 1; low < high;) {
      const middle = (low + high) >>> 1;
      // A child's entry ends with the end of its separator, which is where the next child's begins.
      const endAt = this.#childTableOffset + middle * CHILD_BYTES + ID_BYTES;
      const start = uint32At(bytes, endAt);
      if (compareSpan(bytes, separatorsAt + start, uint32At(bytes, endAt + CHILD_BYTES) - start, item) > 0)
        high = middle;
      else low = middle + 1;
    }
    return low;
  }

  children(): Child[] {
    const children: Child[] = [];
    for (let i = 0; i < this.size; i++)
      children.push({ id: this.childId(i), count: this.itemsUnder(i), separator: this.#separatorOf(i) });
    return children;
  }

  #separatorOf(child: number): Buffer {
    const [start, end] = [this.#separatorOffset(child), this.#separatorOffset(child + 1)];
    return start === end ? EMPTY : this.#bytes.subarray(start, end);
  }

  /** Where the child's separator begins, which is where the previous child's separator ends. */
  #separatorOffset(child: number): number {
    const end = child === 0 ? 0 : uint32At(this.#bytes, this.#childTableOffset + child * CHILD_BYTES - 4);
    return this.#childTableOffset + this.size * CHILD_BYTES + end;
  }
}
