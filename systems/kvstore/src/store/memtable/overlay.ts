/**
 * The memtable: the latest change of each key that is not yet in LMDB. "Beneath" it are older memtables and LMDB.
 * Writes only append to a hashed log (row-log.ts); the keys are sorted lazily, as Latin-1 text, when a scan needs them.
 */
import { fromLatin1 } from "../../buffers.ts";
import { type Span, viewOf } from "../encoding/bytes.ts";
import { hashOf } from "../encoding/key-hash.ts";
import { firstExpiryIn } from "../encoding/value.ts";
import type { RangeQuery } from "../keyspace.ts";
import { chargeMemory, chargeSteps, OBJECT_BYTES } from "../meter.ts";
import { ExpiryHeap, type HeapEntry } from "./expiry-heap.ts";
import { Gaps } from "./gaps.ts";
import { KeyDelta } from "./key-delta.ts";
import type { ExpiringKey, Presence } from "./layer.ts";
import { type ChangedRow, copyOfImage, keyIn, keysIn, type RowImage, valueSpanIn } from "./row-format.ts";
import { RowLog } from "./row-log.ts";
import { SortedIds } from "./sorted-ids.ts";
import type { UndoRecord } from "./undo-log.ts";

/** The approximate cost of a change beyond its bytes, in memory and in LMDB. */
const CHANGE_BYTES = 120;
/** If more than one key in this many is new, ordering them costs about as much as ordering all. */
const RESORT_RATIO = 8;
/** Once this many keys are new since the last count, nobody seems to ask, and writes no longer keep the count up. */
const MAX_UNCOUNTED_KEYS = 8192;
/** The cost (meter.ts) of sorting one changed key. It is only charged above `MAX_FREE_SORT_ROWS`, or if `isQueued`. */
const SORT_STEPS = 0.5;
const MAX_FREE_SORT_ROWS = 100_000;

/** An overlay on its way to another thread. */
export interface OverlayImage extends RowImage {
  readonly hidesLower: boolean;
  readonly expiring: number;
}

/** The changes made in a throwaway overlay (see `LayeredKeyspace.scratch`). */
export interface KeyspaceChanges {
  readonly rows: OverlayImage;
  readonly parts: OverlayImage;
  readonly hasCollections: boolean;
  /** Whether a collection with parts was removed. */
  readonly hasDisposed: boolean;
}

export const copyOfOverlay = (image: OverlayImage): OverlayImage => ({ ...image, ...copyOfImage(image) });

/** The images' buffers, for the transfer list of `postMessage`. */
export const buffersOf = (...images: readonly OverlayImage[]): ArrayBuffer[] =>
  images
    .flatMap(({ parts, table }) => [table, ...parts.map(({ bytes }) => bytes)])
    .flatMap(({ buffer }) => (buffer.byteLength > 0 ? [buffer] : []));

/** `spilled`: the changes were sealed for LMDB meanwhile (applier.ts), and can't be undone. */
export type RollbackOutcome = "unchanged" | "undone" | "spilled";

export class Overlay {
  /** In expiry order, all keys beneath up to this one are shadowed by changes here, so scans can start after it. */
  shadowedUntil: ExpiringKey | undefined;
  /** A scratch overlay has none, since the store beneath it goes on changing. */
  readonly gaps: Gaps | undefined;
  /** Set if it waits behind other overlays. Each may be quick to sort, but a scan sorts them all. */
  isQueued = false;
  #rows = new RowLog();
  /** Undefined until the keys are counted. */
  #delta: KeyDelta | undefined;
  #expiryHeap: ExpiryHeap = this.#newExpiryHeap();
  /** The changed keys as sorted text; undefined until a scan needs them. Newer keys wait in `#unsorted`. */
  #sorted: SortedIds | undefined;
  #unsorted: string[] = [];
  #expiring = 0;
  #hidesLower = false;
  readonly #isScratch: boolean;
  #hasSavepoint = false;
  /** Set if `clear` was called since `begin`. */
  #undoClear: (() => void) | undefined;

  /**
   * A scratch overlay serves a dry run, and sorting it is not charged to the work limit. It is never flushed, so the
   * charge would send each later command of a script to a worker thread, which would sort the keys again.
   */
  constructor({ isScratch = false } = {}) {
    this.#isScratch = isScratch;
    this.gaps = isScratch ? undefined : new Gaps();
  }

  get count(): number {
    return this.#rows.count;
  }

  /** The approximate memory that the changes take, including replaced ones. */
  get sizeBytes(): number {
    return this.#rows.sizeBytes + CHANGE_BYTES * this.#rows.count;
  }

  /** Whether the data is the same as beneath. */
  get isEmpty(): boolean {
    return this.#rows.count === 0 && !this.#hidesLower;
  }

  /** Whether everything beneath counts as removed. */
  get hidesLower(): boolean {
    return this.#hidesLower;
  }

  /** How many changed keys have an expiry. */
  get expiring(): number {
    return this.#expiring;
  }

  /**
   * How many keys the changes add to those beneath, and how many keys with an expiry; negative when they remove more.
   * `peek` returns what was beneath.
   */
  countDelta(peek: (key: Uint8Array) => Presence): { readonly size: number; readonly expiring: number } {
    if (!this.#delta) chargeSteps(this.#rows.count);
    this.#delta ??= new KeyDelta(this.#rows);
    this.#delta.catchUp(this.#hidesLower ? () => "absent" : peek);
    return { size: this.#delta.size, expiring: this.#expiring - this.#delta.replacedExpiring };
  }

  /** The changes, for a reader that takes them over once this overlay is no longer used. */
  get rows(): RowLog {
    return this.#rows;
  }

  /** Shares this overlay's buffers: see `RowLog.image`. */
  get image(): OverlayImage {
    return { ...this.#rows.image, hidesLower: this.#hidesLower, expiring: this.#expiring };
  }

  /** Takes over later changes, and their buffers. */
  absorb(image: OverlayImage): void {
    if (image.hidesLower) this.clear();
    if (image.count === 0) return;
    if (this.gaps?.isEmpty === false) for (const key of keysIn(image)) this.gaps.fill(key);
    else this.gaps?.clear();
    this.#delta = undefined;
    const rows = this.#rows;
    const sorted = image.count * RESORT_RATIO > rows.count ? undefined : this.#sorted;
    [this.#sorted, this.#unsorted] = [sorted, sorted ? this.#unsorted : []];
    const newExpiries: HeapEntry[] = [];
    const onRow = (position: number, replacedAt: number): void => {
      if (replacedAt < 0 && sorted) this.#unsorted.push(rows.keyTextAt(position));
      if (replacedAt >= 0 && this.#expiring > 0 && expiryOf(rows.storedAt(replacedAt)) !== undefined) this.#expiring--;
      const expiresAt = image.expiring > 0 ? expiryOf(rows.storedAt(position)) : undefined;
      if (expiresAt !== undefined) newExpiries.push({ id: rows.keyTextAt(position), expiresAt });
    };
    rows.absorb(image, sorted || this.#expiring + image.expiring > 0 ? onRow : undefined);
    this.#expiring += image.expiring;
    for (const expiry of newExpiries) this.#expiryHeap.add(expiry, this.#expiring);
  }

  /** Where the key's change is, for `storedAt`; -1 if it has none. `hash` is the key's hash. */
  positionOf(key: Uint8Array, hash: number): number {
    return this.#rows.positionOf(key, hash);
  }

  /** The key's value without its first `skipped` bytes; undefined when the key was removed. */
  storedAt(position: number, skipped = 0): Buffer | undefined {
    return this.#rows.storedAt(position, skipped);
  }

  spanAt(position: number, skipped = 0): Span | undefined {
    return this.#rows.spanAt(position, skipped);
  }

  set(key: Uint8Array, stored: Uint8Array | undefined, hash = hashOf(key)): void {
    chargeChange(key.length + (stored?.length ?? 0));
    this.#set(key, stored, hash);
  }

  #set(key: Uint8Array, stored: Uint8Array | undefined, hash: number): void {
    const oldExpiresAt = this.#expiring > 0 ? expiryOf(this.#storedOf(key, hash)) : undefined;
    const { count } = this.#rows;
    if (this.#delta) this.#countChange(this.#delta, key, hash, stored !== undefined);
    if (stored) this.gaps?.fill(key);
    this.#rows.set(key, stored, hash);
    if (oldExpiresAt !== undefined) this.#expiring--;
    this.#trackNewKey(key, count);
    const expiresAt = expiryOf(stored);
    if (expiresAt === undefined) return;
    this.#expiring++;
    // An unchanged expiry, as after INCR, is in the heap already.
    if (expiresAt !== oldExpiresAt) this.#expiryHeap.add({ id: keyTextOf(key), expiresAt }, this.#expiring);
  }

  /** Stores a string without expiry, and returns its buffer to fill at once. Any older value must be such a string. */
  allocate(key: Uint8Array, length: number, hash: number): Buffer {
    chargeChange(key.length + length);
    const { count } = this.#rows;
    if (this.#delta) this.#countChange(this.#delta, key, hash, true);
    this.gaps?.fill(key);
    const valueBuffer = this.#rows.allocate(key, length, hash);
    this.#trackNewKey(key, count);
    return valueBuffer;
  }

  /** Like `allocate`, for a string that `splice` will change often. */
  allocateResizable(key: Uint8Array, length: number, hash: number): Buffer {
    chargeChange(key.length + length);
    const { count } = this.#rows;
    if (this.#delta) this.#countChange(this.#delta, key, hash, true);
    this.gaps?.fill(key);
    const valueBuffer = this.#rows.allocateResizable(key, length, hash);
    this.#trackNewKey(key, count);
    return valueBuffer;
  }

  /** Changes the string at `position` as `RowLog.splice` does. */
  splice(position: number, from: number, to: number, length: number): Span | undefined {
    return this.#rows.splice(position, from, to, length);
  }

  /** Sets a savepoint (savepoint.ts). */
  begin(): void {
    this.#hasSavepoint = true;
    this.#rows.startRecording();
  }

  commit(): void {
    this.#hasSavepoint = false;
    this.#undoClear = undefined;
    this.#rows.stopRecording();
  }

  /** Reads nothing beneath, and charges no work, since either may be what has failed. */
  rollBack(): RollbackOutcome {
    if (!this.#hasSavepoint) return "spilled";
    const undoClear = this.#undoClear;
    undoClear?.();
    const newest = this.#rows.stopRecording();
    this.commit();
    if (!newest && !undoClear) return "unchanged";
    [this.#sorted, this.#unsorted, this.shadowedUntil] = [undefined, [], undefined];
    this.#delta = undefined;
    this.gaps?.clear();
    for (let record = newest; record; record = record.earlier) this.#undo(record);
    return "undone";
  }

  #undo({ bytes, at, isNew }: UndoRecord): void {
    const key = keyIn(bytes, at);
    const hash = hashOf(key);
    if (isNew) {
      if (this.#expiring > 0 && expiryOf(this.#storedOf(key, hash)) !== undefined) this.#expiring--;
      this.#rows.forget(key, hash);
    } else {
      const before = valueSpanIn(bytes, at, 0);
      this.#set(key, before && viewOf(before), hash);
    }
  }

  /** Removes everything, including what lies beneath. */
  clear(): void {
    const before = [this.#rows, this.#expiryHeap, this.#expiring, this.#hidesLower] as const;
    if (this.#hasSavepoint)
      this.#undoClear ??= () => {
        [this.#rows, this.#expiryHeap, this.#expiring, this.#hidesLower] = before;
      };
    this.#rows = new RowLog();
    this.#delta = undefined;
    this.#expiryHeap = this.#newExpiryHeap();
    this.#sorted = undefined;
    this.#unsorted = [];
    this.#expiring = 0;
    this.#hidesLower = true;
  }

  *within({ start, afterStart, end, includeEnd = true, isReverse }: RangeQuery = {}): Generator<ChangedRow> {
    const [first, last] = [start && keyTextOf(start), end && keyTextOf(end)];
    for (const keyText of isReverse ? this.#sortKeys().downwards(last) : this.#sortKeys().upwards(first)) {
      if (isReverse ? first !== undefined && keyText < first : last !== undefined && keyText > last) return;
      if ((afterStart && keyText === first) || (!includeEnd && keyText === last)) continue;
      const key = fromLatin1(keyText);
      const stored = this.#storedOf(key);
      // Callers charge only the rows that they get, and may pass any number of tombstones for one.
      if (!stored) chargeSteps(1);
      yield { key, stored };
    }
  }

  /** The keys after `after` that expire before `time`, the earliest first, and those with equal expiry in key order. */
  *expiringBefore(time: number, after?: ExpiringKey): Generator<ExpiringKey> {
    const start = after && { id: keyTextOf(after.key), expiresAt: after.expiresAt };
    for (const { id, expiresAt } of this.#expiryHeap.before(time, start)) yield { key: fromLatin1(id), expiresAt };
  }

  #trackNewKey(key: Uint8Array, countBefore: number): void {
    if (this.#sorted && this.#rows.count > countBefore) this.#unsorted.push(keyTextOf(key));
  }

  #storedOf(key: Uint8Array, hash = hashOf(key)): Buffer | undefined {
    const position = this.#rows.positionOf(key, hash);
    return position < 0 ? undefined : this.#rows.storedAt(position);
  }

  #countChange(delta: KeyDelta, key: Uint8Array, hash: number, isPresent: boolean): void {
    const position = this.#rows.positionOf(key, hash);
    if (delta.pendingCount >= MAX_UNCOUNTED_KEYS) this.#delta = undefined;
    else delta.changed(key, position < 0 ? undefined : this.#rows.isPresentAt(position), isPresent);
  }

  #newExpiryHeap(): ExpiryHeap {
    return new ExpiryHeap((keyText, expiresAt) => expiryOf(this.#storedOf(fromLatin1(keyText))) === expiresAt);
  }

  #sortKeys(): SortedIds {
    const rows = this.#rows;
    const areManyNew = this.#unsorted.length * RESORT_RATIO > rows.count;
    // Charge before sorting, so that the command moves to a worker thread instead of sorting a bulk write here.
    const isLongSort = (!this.#sorted || areManyNew) && (this.isQueued || rows.count > MAX_FREE_SORT_ROWS);
    if (isLongSort && !this.#isScratch) chargeSteps(SORT_STEPS * rows.count);
    if (!this.#sorted)
      this.#sorted = new SortedIds(Array.from(rows.positions(), (position) => rows.keyTextAt(position)));
    else for (const keyText of this.#unsorted) this.#sorted.add(keyText);
    this.#unsorted = [];
    return this.#sorted;
  }
}

/** A change is in memory twice: here, and in the copy for the thread that writes to LMDB. */
function chargeChange(bytes: number): void {
  chargeSteps(1, bytes);
  chargeMemory(OBJECT_BYTES + 2 * bytes);
}

const expiryOf = (stored: Uint8Array | undefined): number | undefined => stored && firstExpiryIn(stored as Buffer);

const keyTextOf = (key: Uint8Array): string => (key as Buffer).toString("latin1");
