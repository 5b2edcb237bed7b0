/**
 * Reads a counted B+ tree that holds the items of a large list or sorted set by their index. Inner nodes
 * count the items below each child, so that the millionth item is found, added and removed in a few steps. Each node is
 * a database row (parts.ts). The counts change with every item, while the list of children seldom does. So counts are
 * stored apart from the children, and changed in place.
 *
 *     NODES   id (48 bit)    a leaf: length-prefixed items (a "run", runs.ts)
 *                            an inner node: children (16 bit) | (id (48 bit) | end of its bound (32 bit))* | bounds
 *     COUNTS  id (48 bit)    (count (48 bit))*
 *
 * In a sorted sequence, a child's bound (its separator key) is at most its first item, and greater than every item
 * before it. The first child's bound is never read. Nodes that have become small are not merged. Each has at least one
 * item, so there are never more nodes than items.
 */
import { Buffer } from "node:buffer";
import { copyOf } from "../../buffers.ts";
import { type Span, setUint48, spanOf, uint32At, uint48At, viewOf } from "../bytes.ts";
import { chargeMemory, chargeSteps, OBJECT_BYTES } from "../meter.ts";
import type { PartsReader } from "./parts.ts";
import { compareAt, compareSpan, endOf, firstIndex, itemAt, startOf, startsIn } from "./runs.ts";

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
  return { height: typeMeta[0] ?? 0, id: uint48At(typeMeta, 1), lastId: uint48At(typeMeta, 1 + ID_BYTES) };
}

export function rootBytes({ id, height, lastId }: Root): Buffer {
  const typeMeta = Buffer.allocUnsafe(1 + 2 * ID_BYTES);
  typeMeta[0] = height;
  setUint48(typeMeta, id, 1);
  setUint48(typeMeta, lastId, 1 + ID_BYTES);
  return typeMeta;
}

export class CountedBTreeReader {
  readonly #parts: PartsReader;
  root: Root;
  protected items: number;

  constructor(parts: PartsReader, root: Root, size: number) {
    this.#parts = parts;
    this.root = root;
    this.items = size;
  }

  get size(): number {
    return this.items;
  }

  at(index: number): Buffer {
    const { leaf, first } = this.#leafAt(index);
    return copyOf(meteredItem(itemAt(leaf.bytes, startOf(leaf.bytes, index - first, leaf.start))));
  }

  /**
   * Items from an index to the end or, in reverse, to the start. Finish the walk before you change anything. Leaves are
   * changed in place, so the items are views of copies, which stay as they are.
   */
  *from(index: number, isReverse = false): Generator<Buffer> {
    for (let next = index; next >= 0 && next < this.items; ) {
      const { leaf, first } = this.#leafAt(next);
      const run = copyOf(viewOf(leaf));
      if (isReverse) {
        const starts = startsIn(run);
        for (; next >= first; next--) yield meteredItem(itemAt(run, starts[next - first] as number));
      } else
        for (let at = startOf(run, next - first); at < run.length; at = endOf(run, at), next++)
          yield meteredItem(itemAt(run, at));
    }
  }

  /** How many items of a sorted sequence are less than `item`. */
  rankOf(item: Buffer): number {
    let { id, height } = this.root;
    let index = 0;
    for (; height > 0; height--) {
      const node = this.inner(id);
      const child = node.childOf(item);
      index += node.before(child);
      id = node.idOf(child);
    }
    const { bytes, start, end } = this.leaf(id);
    for (let at = start; at < end && compareAt(bytes, at, item) < 0; at = endOf(bytes, at)) index++;
    return index;
  }

  /** The leaf that has the index, and the index of the leaf's first item. */
  #leafAt(index: number): { readonly leaf: Span; readonly first: number } {
    let { id, height } = this.root;
    let first = 0;
    for (; height > 0; height--) {
      const node = this.inner(id);
      const { child, before } = node.childAt(index - first);
      first += before;
      id = node.idOf(child);
    }
    return { leaf: this.leaf(id), first };
  }

  protected leaf(id: number): Span {
    return this.#parts.find(NODES, id) ?? EMPTY_SPAN;
  }

  protected inner(id: number): InnerNode {
    return new InnerNode(this.leaf(id), this.#parts.find(COUNTS, id) ?? EMPTY_SPAN);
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
  readonly bound: Buffer;
}

/** An inner node as it is stored. */
export class InnerNode {
  readonly size: number;
  readonly #bytes: Buffer;
  /** Where the table of children begins. */
  readonly #table: number;
  readonly #counts: Span;

  constructor({ bytes, start }: Span, counts: Span) {
    this.#bytes = bytes;
    this.#table = start + 2;
    this.#counts = counts;
    this.size = (counts.end - counts.start) / ID_BYTES;
  }

  idOf(child: number): number {
    return uint48At(this.#bytes, this.#table + child * CHILD_BYTES);
  }

  countOf(child: number): number {
    return uint48At(this.#counts.bytes, this.#counts.start + child * ID_BYTES);
  }

  /** Changes the count in place. The counts must come from `CollectionParts.findWritable`. */
  count(child: number, difference: number): void {
    setUint48(this.#counts.bytes, this.countOf(child) + difference, this.#counts.start + child * ID_BYTES);
  }

  /** How many items are in the children before this one. */
  before(child: number): number {
    let sum = 0;
    for (let i = 0; i < child; i++) sum += this.countOf(i);
    return sum;
  }

  /**
   * The child that holds the index, and how many items are before it. The last child also takes the index after its
   * last item.
   */
  childAt(index: number): { readonly child: number; readonly before: number } {
    const { bytes, start, end } = this.#counts;
    let child = 0;
    let before = 0;
    for (let at = start; at < end - ID_BYTES; at += ID_BYTES, child++) {
      const after = before + uint48At(bytes, at);
      if (index < after) break;
      before = after;
    }
    return { child, before };
  }

  /** The child whose key range includes the item. */
  childOf(item: Buffer): number {
    return firstIndex(this.size - 1, (i) => {
      const start = this.#boundAt(i + 1);
      return compareSpan(this.#bytes, start, this.#boundAt(i + 2) - start, item) > 0;
    });
  }

  children(): Child[] {
    return Array.from({ length: this.size }, (_, i) => ({
      id: this.idOf(i),
      count: this.countOf(i),
      bound: this.#boundOf(i),
    }));
  }

  #boundOf(child: number): Buffer {
    return this.#bytes.subarray(this.#boundAt(child), this.#boundAt(child + 1));
  }

  /** Where the child's bound begins, which is where the previous child's bound ends. */
  #boundAt(child: number): number {
    const end = child === 0 ? 0 : uint32At(this.#bytes, this.#table + child * CHILD_BYTES - 4);
    return this.#table + this.size * CHILD_BYTES + end;
  }
}
