/**
 * Inserts into and removes from the counted B+ tree of a large list or sorted set (counted-btree-reader.ts). Nearly all
 * changes affect a single leaf. The others split nodes, add a root above them, or remove nodes.
 */

import { allocate, copyInto, EMPTY } from "../../buffers.ts";
import { INCONSISTENT_COLLECTION } from "../../errors.ts";
import {
  type Span,
  setUint32,
  setUint48,
  sizedLength,
  varintAt,
  varintEnd,
  viewOf,
  writeSized,
} from "../encoding/bytes.ts";
import {
  CHILD_BYTES,
  type Child,
  COUNTS,
  CountedBTreeReader,
  ID_BYTES,
  InnerNode,
  NODES,
  type Root,
} from "./counted-btree-reader.ts";
import type { CollectionParts } from "./parts.ts";
import {
  compareSpan,
  decodeRun,
  encodeRun,
  fitsInNode,
  itemEnd,
  itemOffsetIn,
  itemOffsets,
  type Side,
  spliceRun,
  splitToFit,
} from "./runs.ts";

/** From this height on, `#maxChildBytes` always applies its cap, since the root's height must fit into one byte. */
const TALL_HEIGHT = 224;
/** Four children of this size fit into a node. */
const CAPPED_CHILD_BYTES = 512;

/** An inner node on the path to a leaf, and the index of the child that the path takes. Its counts are writable. */
interface Ancestor {
  readonly node: InnerNode;
  readonly child: number;
  readonly parent: Ancestor | undefined;
}

interface LeafPath {
  readonly parent: Ancestor | undefined;
  readonly leaf: number;
  readonly count: number;
}

/** Changes are written to the nodes' rows at once. The caller must store the new root in the collection's head. */
export class CountedBTree extends CountedBTreeReader {
  readonly #parts: CollectionParts;
  readonly #isSorted: boolean;

  constructor(parts: CollectionParts, root: Root | undefined, size: number, isSorted: boolean) {
    super(parts, root ?? { id: 0, height: 0, lastId: 0 }, size);
    this.#parts = parts;
    this.#isSorted = isSorted;
  }

  /** Inserts items at an index. On a sorted tree, use this only to fill it when empty; `add` inserts later items. */
  insert(index: number, items: readonly Buffer[]): void {
    const [item] = items;
    if (!item || (items.length === 1 && this.#tryEditInPlaceAt(index, 0, item))) return;
    this.#setRoot(this.#spliceSubtree(this.root.id, this.root.height, { index, removed: 0, items }));
    this.itemCount += items.length;
  }

  replace(index: number, item: Buffer): void {
    if (this.#tryEditInPlaceAt(index, 1, item)) return;
    this.#setRoot(this.#spliceSubtree(this.root.id, this.root.height, { index, removed: 1, items: [item] }));
  }

  remove(index: number, count = 1): void {
    if (count <= 0 || (count === 1 && this.#tryEditInPlaceAt(index, 1))) return;
    this.#setRoot(this.#spliceSubtree(this.root.id, this.root.height, { index, removed: count, items: [] }));
    this.itemCount -= count;
    this.#collapseRoot();
  }

  /** Inserts an item into a sorted sequence at the index where it belongs. */
  add(item: Buffer): void {
    const path = this.#pathOf(item);
    const run = this.nodeBytes(path.leaf);
    if (this.#tryEditInPlace(path, run, lowerBoundOffset(run, item), 0, item)) return;
    this.#setRoot(
      this.#spliceSubtree(this.root.id, this.root.height, { index: this.rankOf(item), removed: 0, items: [item] }),
    );
    this.itemCount++;
  }

  /** Removes an item from a sorted sequence. The item must exist. */
  delete(item: Buffer): void {
    const path = this.#pathOf(item);
    const run = this.nodeBytes(path.leaf);
    if (!this.#tryEditInPlace(path, run, lowerBoundOffset(run, item), 1)) this.remove(this.rankOf(item));
  }

  /** The fast path: makes the change within one leaf. Returns false, with nothing changed, if that is not possible. */
  #tryEditInPlaceAt(index: number, removed: 0 | 1, item?: Buffer): boolean {
    if (this.#isSorted && removed === 0) return false;
    let parent: Ancestor | undefined;
    let { id, height } = this.root;
    let [left, count] = [index, this.itemCount];
    for (; height > 0; height--) {
      const node = this.#writableInner(id);
      // Lists grow and shrink at their ends. For the last child, subtract instead of adding up all counts before it.
      const last = { child: node.size - 1, itemsBefore: count - node.itemsUnder(node.size - 1) };
      const { child, itemsBefore } = left >= last.itemsBefore ? last : node.childForIndex(left);
      parent = { node, child, parent };
      left -= itemsBefore;
      count = node.itemsUnder(child);
      id = node.childId(child);
    }
    const run = this.nodeBytes(id);
    const at = left === count ? run.end : itemOffsetIn(run, left);
    return this.#tryEditInPlace({ parent, leaf: id, count }, run, at, removed, item);
  }

  #pathOf(item: Buffer): LeafPath {
    let parent: Ancestor | undefined;
    let { id, height } = this.root;
    let count = this.itemCount;
    for (; height > 0; height--) {
      const node = this.#writableInner(id);
      const child = node.childForItem(item);
      parent = { node, child, parent };
      count = node.itemsUnder(child);
      id = node.childId(child);
    }
    return { parent, leaf: id, count };
  }

  /** Changes one leaf. `at` is the change's offset in `bytes`. Returns false if the leaf would be empty or overfull. */
  #tryEditInPlace(
    { parent, leaf, count }: LeafPath,
    { bytes, start, end }: Span,
    at: number,
    removed: 0 | 1,
    item?: Buffer,
  ): boolean {
    if (removed > 0 && at >= end) return false;
    const to = removed > 0 ? itemEnd(bytes, at) : at;
    if (!(to <= end)) throw INCONSISTENT_COLLECTION;
    const added = item ? sizedLength(item) : 0;
    const difference = (item ? 1 : 0) - removed;
    if (count + difference === 0 || !fitsInNode(count + difference, end - start - (to - at) + added)) return false;
    const changed = this.#parts.splice(NODES, leaf, at - start, to - start, added);
    if (item) writeSized(changed.bytes, item, changed.start + at - start);
    if (difference !== 0) for (let up = parent; up; up = up.parent) up.node.addToCount(up.child, difference);
    this.itemCount += difference;
    return true;
  }

  #writableInner(id: number): InnerNode {
    return new InnerNode(
      this.nodeBytes(id),
      this.#parts.findWritable(COUNTS, id) ?? this.#parts.throwMissing(COUNTS, id),
    );
  }

  /** Adds levels above the nodes until there is a single root. */
  #setRoot(nodes: readonly Child[]): void {
    let level = nodes;
    while (level.length > 1) {
      level = this.#writeInner(this.#newId(), level, "end");
      this.root = { id: this.root.id, height: this.root.height + 1, lastId: this.root.lastId };
    }
    const id = level[0]?.id ?? this.#newId();
    this.root = { id, height: level.length === 0 ? 0 : this.root.height, lastId: this.root.lastId };
  }

  #collapseRoot(): void {
    while (this.root.height > 0) {
      const { id, height, lastId } = this.root;
      const node = this.innerNode(id);
      if (node.size > 1) return;
      this.#deleteInner(id);
      this.root = { id: node.childId(0), height: height - 1, lastId };
    }
  }

  /** Returns the nodes that replace this one: the node itself, several, or none. The first keeps the old separator. */
  #spliceSubtree(id: number, height: number, change: Change): Child[] {
    if (height === 0) return this.#spliceLeaf(id, change);
    const node = this.innerNode(id);
    const { index, removed, items } = change;
    const child =
      removed === 0 && this.#isSorted ? node.childForItem(items[0] as Buffer) : node.childForIndex(index).child;
    const first = node.itemsBefore(child);
    if (index + removed > node.itemsBefore(node.size)) throw INCONSISTENT_COLLECTION;
    if (index + removed > first + node.itemsUnder(child)) return this.#removeAcross(id, height, node, change);
    const nodes = this.#spliceSubtree(node.childId(child), height - 1, { index: index - first, removed, items });
    if (nodes.length === 1) {
      const difference = items.length - removed;
      const count = node.itemsBefore(node.size) + difference;
      this.#writableInner(id).addToCount(child, difference);
      return [{ id, count, separator: EMPTY }];
    }
    const children = node.children();
    children.splice(child, 1, ...withSeparator(nodes, children[child] as Child));
    return this.#writeInner(id, children, sideOf(child, node.size));
  }

  #spliceLeaf(id: number, { index, removed, items }: Change): Child[] {
    const run = viewOf(this.nodeBytes(id));
    const starts = itemOffsets(run);
    if (index + removed >= starts.length) throw INCONSISTENT_COLLECTION;
    const size = starts.length - 1 - removed + items.length;
    if (size === 0) {
      this.#parts.remove(NODES, id);
      return [];
    }
    const next = spliceRun(run, starts[index] as number, starts[index + removed] as number, items);
    if (!fitsInNode(size, next.length)) return this.#writeLeaves(id, decodeRun(next), sideOf(index, starts.length));
    this.#parts.put(NODES, id, next);
    return [{ id, count: size, separator: EMPTY }];
  }

  /** Removes a range that spans several children. The first and the last may keep some items; the rest are deleted. */
  #removeAcross(id: number, height: number, node: InnerNode, { index, removed }: Change): Child[] {
    const children: Child[] = [];
    let first = 0;
    for (const child of node.children()) {
      const from = Math.min(child.count, Math.max(0, index - first));
      const to = Math.min(child.count, Math.max(0, index + removed - first));
      if (to - from === child.count) this.#deleteSubtree(child.id, height - 1);
      else if (from === to) children.push(child);
      else {
        const nodes = this.#spliceSubtree(child.id, height - 1, { index: from, removed: to - from, items: [] });
        children.push(...withSeparator(nodes, child));
      }
      first += child.count;
    }
    return this.#writeInner(id, children, "end");
  }

  #writeLeaves(id: number, items: readonly Buffer[], side: Side): Child[] {
    let last: Buffer | undefined;
    return splitToFit(items, (item) => item.length + 1, side).map((piece) => {
      const nodeId = last ? this.#newId() : id;
      const separator = last && this.#isSorted ? separatorBetween(last, piece[0] as Buffer) : EMPTY;
      last = piece.at(-1);
      this.#parts.put(NODES, nodeId, encodeRun(piece));
      return { id: nodeId, count: piece.length, separator };
    });
  }

  #writeInner(id: number, children: readonly Child[], side: Side): Child[] {
    if (children.length === 0) {
      this.#deleteInner(id);
      return [];
    }
    const maxBytes = this.#maxChildBytes(children);
    const bytesOf = ({ separator }: Child): number => Math.min(maxBytes, CHILD_BYTES + separator.length);
    const size = children.reduce((sum, child) => sum + bytesOf(child), 0);
    const groups = fitsInNode(children.length, size) ? [children] : splitToFit(children, bytesOf, side);
    return groups.map((siblings, i) => {
      const nodeId = i === 0 ? id : this.#newId();
      this.#parts.put(NODES, nodeId, encodeInnerNode(siblings));
      const counts = this.#parts.allocate(COUNTS, nodeId, siblings.length * ID_BYTES);
      for (const [child, { count }] of siblings.entries()) setUint48(counts, count, child * ID_BYTES);
      const count = siblings.reduce((sum, child) => sum + child.count, 0);
      return { id: nodeId, count, separator: siblings[0]?.separator ?? EMPTY };
    });
  }

  /**
   * The most bytes that one child counts for when a node is split. Items with a long common prefix have long separator
   * keys; without a cap, each node would hold one child and the tree would grow taller without end. Other trees get no
   * cap: WATCH compares roots, so all versions of kvstore must give them the same shape.
   */
  #maxChildBytes(children: readonly Child[]): number {
    const hasHugeSeparator = children.some(({ separator }) => !fitsInNode(2, 2 * CHILD_BYTES + separator.length));
    return hasHugeSeparator || this.root.height >= TALL_HEIGHT ? CAPPED_CHILD_BYTES : Number.POSITIVE_INFINITY;
  }

  #deleteSubtree(id: number, height: number): void {
    if (height > 0) {
      const node = this.innerNode(id);
      for (let i = 0; i < node.size; i++) this.#deleteSubtree(node.childId(i), height - 1);
      this.#deleteInner(id);
    } else this.#parts.remove(NODES, id);
  }

  #deleteInner(inner: number): void {
    this.#parts.remove(NODES, inner);
    this.#parts.remove(COUNTS, inner);
  }

  #newId(): number {
    const lastId = this.root.lastId + 1;
    this.root = { id: this.root.id, height: this.root.height, lastId };
    return lastId;
  }
}

interface Change {
  readonly index: number;
  readonly removed: number;
  readonly items: readonly Buffer[];
}

/** Where the first item begins that is not less than `item`. */
function lowerBoundOffset({ bytes, start, end }: Span, item: Buffer): number {
  let at = start;
  while (at < end) {
    const from = varintEnd(bytes, at);
    const length = varintAt(bytes, at);
    if (compareSpan(bytes, from, length, item) >= 0) break;
    at = from + length;
  }
  return at;
}

const withSeparator = ([first, ...others]: readonly Child[], { separator }: Child): Child[] =>
  first ? [{ id: first.id, count: first.count, separator }, ...others] : [];

const sideOf = (index: number, positions: number): Side =>
  index >= positions - 1 ? "end" : index === 0 ? "start" : "middle";

/** The shortest separator key that is greater than `last` and at most `first`. */
function separatorBetween(last: Buffer, first: Buffer): Buffer {
  let commonBytes = 0;
  while (commonBytes < last.length && last[commonBytes] === first[commonBytes]) commonBytes++;
  return first.subarray(0, commonBytes + 1);
}

function encodeInnerNode(children: readonly Child[]): Buffer {
  const separatorsAt = 2 + children.length * CHILD_BYTES;
  const node = allocate(children.reduce((size, { separator }) => size + separator.length, separatorsAt));
  let at = node.writeUInt16BE(children.length, 0);
  let end = 0;
  for (const { id, separator } of children) {
    copyInto(node, separator, separatorsAt + end);
    end += separator.length;
    setUint48(node, id, at);
    setUint32(node, end, at + ID_BYTES);
    at += CHILD_BYTES;
  }
  return node;
}
