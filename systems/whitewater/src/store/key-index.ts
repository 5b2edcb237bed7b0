/**
 * Finds the newest revision of a key. Each key has a slot, a small number that stays the same for as long as the key
 * has a revision.
 *
 * This is a hash table with linear probing, outside the JavaScript heap. A `Map` with an object for each key takes a
 * third of the store's heap, can't hold more than 2^24 keys, and reads every key again when it grows, which at millions
 * of keys takes longer than an election timeout. For the same reason there are many tables, each of which grows by
 * itself: all members would otherwise stand still at the same entry of the log.
 */
import { randomInt } from "node:crypto";
import type { KeyVersion } from "./version.ts";

/** Slots are kept in pages, so that no long array is ever copied. */
const PAGE_BITS = 12;
const PAGE_MASK = (1 << PAGE_BITS) - 1;
/** The highest bits of a hash choose the table, and the lowest the bucket. */
const TABLE_BITS = 6;
const INITIAL_BUCKETS = 8;
const EMPTY = 0;

const tableOf = (hash: number): number => hash >>> (32 - TABLE_BITS);

export class KeyIndex {
  /** Random, so that no set of keys collides on every member. Nothing that is stored or sent depends on it. */
  readonly #seed = randomInt(2 ** 30);
  readonly #pages: (KeyVersion | undefined)[][] = [];
  readonly #freeSlots: number[] = [];
  #slots = 0;
  /** Two numbers for each bucket: the slot plus one, and the key's hash. At most half of the buckets are used. */
  readonly #tables = Array.from({ length: 1 << TABLE_BITS }, () => new Int32Array(2 * INITIAL_BUCKETS));
  /** The keys in each table. */
  readonly #counts = new Int32Array(1 << TABLE_BITS);

  get(key: string): KeyVersion | undefined {
    const hash = this.#hash(key);
    const buckets = this.#tables[tableOf(hash)]!;
    const entry = buckets[this.#find(buckets, key, hash)]!;
    return entry === EMPTY ? undefined : this.at(entry - 1);
  }

  /** Undefined only for a slot that `slotOf` has just made. */
  at(slot: number): KeyVersion | undefined {
    return this.#pages[slot >>> PAGE_BITS]![slot & PAGE_MASK];
  }

  set(slot: number, version: KeyVersion | undefined): void {
    this.#pages[slot >>> PAGE_BITS]![slot & PAGE_MASK] = version;
  }

  /** The key's slot. If it has none, it gets one, which the caller must `set` before any other call. */
  slotOf(key: string): number {
    const hash = this.#hash(key);
    const table = tableOf(hash);
    const buckets = this.#tables[table]!;
    const position = this.#find(buckets, key, hash);
    if (buckets[position] !== EMPTY) return buckets[position]! - 1;
    const slot = this.#freeSlots.pop() ?? this.#newSlot();
    buckets[position] = slot + 1;
    buckets[position + 1] = hash;
    // Each bucket takes two array elements, so this is a load factor of one half.
    if (++this.#counts[table]! * 4 > buckets.length) this.#tables[table] = doubleTable(buckets);
    return slot;
  }

  /** Removes a key that exists. Later keys of its probe sequence move up, so that no tombstone stays behind. */
  remove(key: string): void {
    const hash = this.#hash(key);
    const buckets = this.#tables[tableOf(hash)]!;
    this.#counts[tableOf(hash)]!--;
    const mask = buckets.length - 1;
    let gap = this.#find(buckets, key, hash);
    this.set(buckets[gap]! - 1, undefined);
    this.#freeSlots.push(buckets[gap]! - 1);
    for (let position = (gap + 2) & mask; buckets[position] !== EMPTY; position = (position + 2) & mask) {
      const idealPosition = (buckets[position + 1]! << 1) & mask;
      // An entry must not move to before its ideal position, where a search for it begins.
      if (((position - idealPosition) & mask) < ((position - gap) & mask)) continue;
      buckets[gap] = buckets[position]!;
      buckets[gap + 1] = buckets[position + 1]!;
      gap = position;
    }
    buckets[gap] = EMPTY;
  }

  /** The position of the key's bucket, or of the empty one that it would get. */
  #find(buckets: Int32Array, key: string, hash: number): number {
    const mask = buckets.length - 1;
    for (let position = (hash << 1) & mask; ; position = (position + 2) & mask) {
      const entry = buckets[position]!;
      if (entry === EMPTY || (buckets[position + 1] === hash && this.at(entry - 1)!.key === key)) return position;
    }
  }

  #newSlot(): number {
    if ((this.#slots & PAGE_MASK) === 0) this.#pages.push(new Array(PAGE_MASK + 1).fill(undefined));
    return this.#slots++;
  }

  /** Mixes in three characters at a time, with the multipliers of MurmurHash3's finalizer. */
  #hash(key: string): number {
    let hash = this.#seed ^ key.length;
    let position = 0;
    for (; position + 2 < key.length; position += 3) {
      const word =
        key.charCodeAt(position) | (key.charCodeAt(position + 1) << 8) | (key.charCodeAt(position + 2) << 16);
      hash = mix(hash ^ word);
    }
    for (; position < key.length; position++) hash = mix(hash ^ key.charCodeAt(position));
    hash = Math.imul(hash, 0xc2b2ae35);
    return hash ^ (hash >>> 16);
  }
}

function doubleTable(old: Int32Array): Int32Array<ArrayBuffer> {
  const buckets = new Int32Array(2 * old.length);
  const mask = buckets.length - 1;
  for (let from = 0; from < old.length; from += 2) {
    if (old[from] === EMPTY) continue;
    let position = (old[from + 1]! << 1) & mask;
    while (buckets[position] !== EMPTY) position = (position + 2) & mask;
    buckets[position] = old[from]!;
    buckets[position + 1] = old[from + 1]!;
  }
  return buckets;
}

function mix(value: number): number {
  const product = Math.imul(value, 0x85ebca6b);
  return product ^ (product >>> 15);
}
