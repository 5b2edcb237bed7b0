/** Stores a list: packed into the key's row (head.ts) while small, otherwise as a B+ tree (counted-btree.ts). */

import { EMPTY } from "../../buffers.ts";
import { Views } from "../encoding/views.ts";
import type { Keyspace, ReadableKeyspace } from "../keyspace.ts";
import { upTo } from "./bounds.ts";
import { CountedBTree } from "./counted-btree.ts";
import { CountedBTreeReader, rootBytes, rootIn } from "./counted-btree-reader.ts";
import { headAt, headIn, isPacked, putHead, type UnpackedHead } from "./head.ts";
import { CollectionParts, newCollection, PartsReader } from "./parts.ts";
import { countItems, decodeRun, indexesInRun, itemAt, itemEnd, itemIn, itemOffset, spliceRun } from "./runs.ts";

/** At this size, rewriting the row costs as much as changing a tree. Clients can't tell the two forms apart. */
const MAX_PACKED_BYTES = 2048;

export interface ReadableItems {
  readonly size: number;
  /** The item at this index, which must exist. Later changes do not affect it. */
  at(index: number): Buffer;
  /** Items from an index to the end or, in reverse, to the start. Finish the walk before you change anything. */
  from(index: number, isReverse?: boolean): Iterable<Buffer>;
}

export interface ReadableList extends ReadableItems {
  /** The indexes at which the item occurs, from one end on. The search may stop once it has passed `limit` items. */
  search(item: Buffer, isReverse: boolean, limit?: number): Iterable<number>;
}

class PackedItems implements ReadableList {
  readonly #run: Buffer;

  constructor(run: Buffer) {
    this.#run = run;
  }

  get size(): number {
    return countItems(this.#run);
  }

  at(index: number): Buffer {
    return itemAt(this.#run, itemOffset(this.#run, index));
  }

  *from(index: number, isReverse = false): Generator<Buffer> {
    const run = this.#run;
    if (isReverse) yield* decodeRun(run.subarray(0, itemOffset(run, index + 1))).reverse();
    else {
      const views = new Views(run);
      for (let at = itemOffset(run, index); at < run.length; at = itemEnd(run, at)) yield itemIn(views, at);
    }
  }

  search(item: Buffer, isReverse: boolean): number[] {
    const found = indexesInRun(this.#run, item);
    return isReverse ? found.reverse() : found;
  }
}

export function readList(space: ReadableKeyspace, key: Uint8Array): ReadableList {
  const head = headAt(space, key, "list") ?? { run: EMPTY };
  return isPacked(head)
    ? new PackedItems(head.run)
    : new CountedBTreeReader(new PartsReader(space.parts, head.id), rootIn(head.typeMeta), head.size);
}

/** A writable list. Call `save` after changing it. */
export class List implements ReadableItems {
  readonly #space: Keyspace;
  readonly #key: Uint8Array;
  #storedRow: Buffer | undefined;
  readonly #head: UnpackedHead | undefined;
  #packed: Buffer = EMPTY;
  #unpacked: { readonly id: number; readonly tree: CountedBTree } | undefined;

  constructor(space: Keyspace, key: Uint8Array) {
    this.#space = space;
    this.#key = key;
    this.#storedRow = space.get(key);
    const head = headIn(this.#storedRow, "list") ?? { run: EMPTY };
    if (isPacked(head)) this.#packed = head.run;
    else {
      this.#head = head;
      const tree = new CountedBTree(new CollectionParts(space.parts, head.id), rootIn(head.typeMeta), head.size, false);
      this.#unpacked = { id: head.id, tree };
    }
  }

  get size(): number {
    return this.#unpacked?.tree.size ?? countItems(this.#packed);
  }

  at(index: number): Buffer {
    return this.#items.at(index);
  }

  from(index: number, isReverse = false): Iterable<Buffer> {
    return this.#items.from(index, isReverse);
  }

  get isPacked(): boolean {
    return !this.#unpacked;
  }

  /** Up to `max` indexes at which the item occurs: the first ones or, in reverse, the last ones. */
  indexesOf(item: Buffer, max: number, isReverse: boolean): number[] {
    return [...upTo(max, this.#items.search(item, isReverse))];
  }

  get #items(): ReadableList {
    return this.#unpacked?.tree ?? new PackedItems(this.#packed);
  }

  insert(index: number, items: readonly Buffer[]): void {
    if (this.#unpacked) this.#unpacked.tree.insert(index, items);
    else this.#repack(index, 0, items);
  }

  replace(index: number, item: Buffer): void {
    if (this.#unpacked) this.#unpacked.tree.replace(index, item);
    else this.#repack(index, 1, [item]);
  }

  remove(index: number, count = 1): void {
    if (this.#unpacked) this.#unpacked.tree.remove(index, count);
    else this.#repack(index, count, []);
  }

  save(): void {
    putHead(this.#space, this.#key, "list", this.#currentHead(), this.#storedRow);
    // The list may be changed and saved again.
    this.#storedRow = undefined;
  }

  #currentHead(): Parameters<typeof putHead>[3] {
    if (!this.#unpacked) return this.#packed.length > 0 ? { run: this.#packed } : undefined;
    const { id, tree } = this.#unpacked;
    if (tree.size === 0) return undefined;
    return { id, size: tree.size, changes: (this.#head?.changes ?? 0) + 1, typeMeta: rootBytes(tree.root) };
  }

  #repack(index: number, removed: number, items: readonly Buffer[]): void {
    const from = itemOffset(this.#packed, index);
    const to = itemOffset(this.#packed, removed, from);
    this.#packed = spliceRun(this.#packed, from, to, items);
    if (this.#packed.length <= MAX_PACKED_BYTES || items.length === 0) return;
    const parts = newCollection(this.#space.parts);
    const tree = new CountedBTree(parts, undefined, 0, false);
    tree.insert(0, decodeRun(this.#packed));
    this.#unpacked = { id: parts.id, tree };
    this.#packed = EMPTY;
  }
}
