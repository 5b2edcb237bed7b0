/**
 * Sorted sets. Each member's score is stored by the member's name (members.ts). Once there are many members, each also
 * has an item in a B+ tree (counted-btree.ts): the bytes of the score, then the name. So the byte order of the items is
 * the order of the set.
 */

import { Buffer } from "node:buffer";
import { allocate, compareBytes, copyInto, copyRange, EMPTY, tailOf } from "../../buffers.ts";
import { varintEnd } from "../encoding/bytes.ts";
import type { Keyspace, ReadableKeyspace } from "../keyspace.ts";
import { chargeSteps, meteredCompare } from "../meter.ts";
import { CountedBTree } from "./counted-btree.ts";
import { CountedBTreeReader, rootBytes, rootIn } from "./counted-btree-reader.ts";
import { headAt, isPacked } from "./head.ts";
import type { ReadableItems } from "./list.ts";
import { type Member, Members, type PackingLimits } from "./members.ts";
import { PartsReader } from "./parts.ts";
import { compareItemAt, countItems, itemEnd, itemOffset } from "./runs.ts";
import { SCORE_BYTES, scoreBytes, scoreIn, writeScore } from "./scores.ts";

const LIMITS: PackingLimits = { members: 128, bytes: 64, insertionOffset };

export interface ScoredMember {
  readonly name: Buffer;
  readonly score: number;
}

export interface ReadableSortedSet extends ReadableItems {
  /** Like that of `ReadableItems`, but ends after `limit` items. */
  from(index: number, isReverse?: boolean, limit?: number): Iterable<Buffer>;
  /** How many items are less than this one. */
  rankOf(item: Buffer): number;
}

const itemOfMember = ([name, score]: Member): Buffer => Buffer.concat([score, name]);

function itemOf(name: Uint8Array, score: number): Buffer {
  const item = allocate(SCORE_BYTES + name.length);
  writeScore(item, score, 0);
  copyInto(item, name, SCORE_BYTES);
  return item;
}

export const nameIn = (item: Buffer): Buffer => tailOf(item, SCORE_BYTES);
export const scoredIn = (item: Buffer): ScoredMember => ({ name: nameIn(item), score: scoreIn(item) });

/** The offset at which this member belongs. Packed members are stored in order. */
function insertionOffset(run: Buffer, name: Buffer, score: Buffer): number {
  let at = 0;
  while (at < run.length && (compareItemAt(run, itemEnd(run, at), score) || compareItemAt(run, at, name)) < 0)
    at = itemEnd(run, itemEnd(run, at));
  return at;
}

class PackedSortedSet implements ReadableSortedSet {
  readonly #run: Buffer;

  constructor(run: Buffer) {
    this.#run = run;
  }

  get size(): number {
    return countItems(this.#run) / 2;
  }

  at(index: number): Buffer {
    return this.#itemAt(itemOffset(this.#run, 2 * index));
  }

  *from(index: number, isReverse = false, limit = Number.POSITIVE_INFINITY): Generator<Buffer> {
    const run = this.#run;
    const first = isReverse ? Math.max(0, index + 1 - limit) : index;
    const count = isReverse ? index + 1 - first : limit;
    const starts: number[] = [];
    for (let at = itemOffset(run, 2 * first); at < run.length && starts.length < count; at = itemOffset(run, 2, at))
      starts.push(at);
    for (const at of isReverse ? starts.reverse() : starts) yield this.#itemAt(at);
  }

  /** The item of the member that begins at this offset. */
  #itemAt(at: number): Buffer {
    const run = this.#run;
    const nameAt = varintEnd(run, at);
    const nameEnd = itemEnd(run, at);
    const item = allocate(SCORE_BYTES + nameEnd - nameAt);
    copyRange(item, 0, run, nameEnd + 1, nameEnd + 1 + SCORE_BYTES);
    copyRange(item, SCORE_BYTES, run, nameAt, nameEnd);
    return item;
  }

  rankOf(item: Buffer): number {
    const at = insertionOffset(this.#run, item.subarray(SCORE_BYTES), item.subarray(0, SCORE_BYTES));
    return countItems(this.#run.subarray(0, at)) / 2;
  }
}

export function readSortedSet(space: ReadableKeyspace, key: Uint8Array): ReadableSortedSet {
  const head = headAt(space, key, "zset");
  if (!head || isPacked(head)) return new PackedSortedSet(head?.run ?? EMPTY);
  return new CountedBTreeReader(new PartsReader(space.parts, head.id), rootIn(head.typeMeta), head.size);
}

/** A writable sorted set. Call `save` after changing it. */
export class SortedSet {
  readonly #members: Members;
  #tree: CountedBTree | undefined;

  constructor(space: Keyspace, key: Uint8Array) {
    this.#members = new Members(space, key, "zset", LIMITS);
    const { parts, typeMeta, size } = this.#members;
    if (parts) this.#tree = new CountedBTree(parts, rootIn(typeMeta), size, true);
  }

  get size(): number {
    return this.#members.size;
  }

  scoreOf(name: Buffer): number | undefined {
    const bytes = this.#members.get(name);
    return bytes && scoreIn(bytes);
  }

  /** The members in order. Read them before you change anything. */
  get items(): ReadableSortedSet {
    return this.#tree ?? new PackedSortedSet(this.#members.packed ?? EMPTY);
  }

  /** `old` is the member's present score, as `scoreOf` returns it. */
  set(name: Buffer, score: number, old: number | undefined): void {
    this.#members.set(name, scoreBytes(score), old === undefined);
    if (this.#tree) {
      if (old !== undefined) this.#tree.delete(itemOf(name, old));
      this.#tree.add(itemOf(name, score));
    } else this.#buildTree();
  }

  /** Fills a set that has no members yet. No name may occur twice. */
  fill(members: readonly ScoredMember[]): void {
    const items = members.map(({ name, score }) => {
      const item = itemOf(name, score);
      this.#members.set(name, scoreBytes(score), true);
      return { item, score };
    });
    items.sort(meteredCompare((a, b) => a.score - b.score || compareBytes(a.item, b.item)));
    chargeSteps(2 * items.length);
    this.#buildTree(items.map(({ item }) => item));
  }

  delete(name: Buffer): boolean {
    const old = this.#members.get(name);
    if (!old) return false;
    const item = itemOfMember([name, old]);
    this.#members.delete(name, true);
    this.#tree?.delete(item);
    return true;
  }

  /** Removes and returns the members at the indexes from `from` (inclusive) to `to` (exclusive). */
  take(from: number, to: number): readonly ScoredMember[] {
    const taken: ScoredMember[] = [];
    if (to - from === 1) taken.push(scoredIn(this.items.at(from)));
    else if (from < to)
      for (const item of this.items.from(from)) {
        taken.push(scoredIn(item));
        if (taken.length >= to - from) break;
      }
    for (const { name } of taken) this.#members.delete(name, true);
    this.#tree?.remove(from, taken.length);
    return taken;
  }

  save(): void {
    this.#members.save(this.#tree && rootBytes(this.#tree.root));
  }

  /** Builds the tree when the set has just outgrown its row. */
  #buildTree(items?: readonly Buffer[]): void {
    const { parts } = this.#members;
    if (!parts) return;
    this.#tree = new CountedBTree(parts, undefined, 0, true);
    this.#tree.insert(0, items ?? [...this.#members.all()].map(itemOfMember).sort(meteredCompare(Buffer.compare)));
  }
}
