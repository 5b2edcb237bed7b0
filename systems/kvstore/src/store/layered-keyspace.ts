/**
 * The keyspace that operations and reads use: the newest layer of changes and everything beneath it, without expired
 * keys.
 */
import { KvStoreError } from "../errors.ts";
import { spreadIdIn } from "./collections/head.ts";
import { dispose, hasDisposed, reapDisposed } from "./collections/spread.ts";
import { type Doing, type Keyspace, MAX_KEY_BYTES, type RangeQuery, type Row, type Runner } from "./keyspace.ts";
import { heldBy, type LayeredRows, ROW_STEPS } from "./layered-rows.ts";
import { held, spend } from "./meter.ts";
import type { OverlayImage } from "./overlay.ts";
import { isCollection, isExpired, MAX_TIME_MS } from "./value.ts";

/**
 * `stored` is the key's new value; undefined when it was removed. Without a `key`, all keys were removed or replaced at
 * once. `isNew` is only set when `tellsNew` is.
 */
export type ChangeListener = (
  key: Uint8Array | undefined,
  stored: Buffer | undefined,
  doing: Doing | undefined,
  isNew: boolean,
) => void;

/** What has changed on scratch data. */
export interface KeyspaceChanges {
  readonly rows: OverlayImage;
  readonly parts: OverlayImage;
  readonly hasCollections: boolean;
  /** Whether a collection with parts was removed. */
  readonly hasDisposed: boolean;
}

export class LayeredKeyspace implements Keyspace {
  now = 0;
  doing: Doing | undefined;
  runner: Runner | undefined;
  /** Called for each key that changes, as it happens. */
  onChange: ChangeListener | undefined;
  /** Whether to tell `onChange` which keys are new. This costs a lookup for each change. */
  tellsNew = false;
  /** Whether there has been a collection since the keyspace was last empty. */
  hasCollections = false;
  readonly parts: LayeredRows;
  readonly #rows: LayeredRows;
  /** Whether there may be parts of removed collections. Looking for them sorts all recent changes. */
  #mayHaveDisposed = true;
  #hasEverDisposed = false;

  constructor(rows: LayeredRows, parts: LayeredRows) {
    this.#rows = rows;
    this.parts = parts;
  }

  get size(): number {
    return this.#rows.layer.size;
  }

  /** The number of keys with an expiry. */
  get expiring(): number {
    return this.#rows.layer.expiring;
  }

  /** The memory that the changes of the newest layer take. */
  get changedBytes(): number {
    return this.#rows.layer.overlay.sizeBytes + this.parts.layer.overlay.sizeBytes;
  }

  get(key: Uint8Array): Buffer | undefined {
    if (key.length > MAX_KEY_BYTES) return undefined;
    const stored = this.#rows.get(key);
    if (!this.#isVisible(stored)) return undefined;
    held(stored.length);
    return stored;
  }

  #isVisible(stored: Buffer | undefined): stored is Buffer {
    return stored !== undefined && !isExpired(stored, this.now);
  }

  *range({ limit, ...span }: RangeQuery): Generator<Row> {
    let left = limit ?? Number.POSITIVE_INFINITY;
    if (left <= 0) return;
    for (const row of this.#rows.layer.rows(span)) {
      spend(ROW_STEPS, row.stored.length);
      if (isExpired(row.stored, this.now)) continue;
      held(heldBy(row));
      yield row;
      if (--left <= 0) return;
    }
  }

  put(key: Uint8Array, stored: Uint8Array, before?: Buffer): void {
    if (key.length > MAX_KEY_BYTES) throw new KvStoreError("corrupt", `a key is longer than ${MAX_KEY_BYTES} bytes`);
    this.#replace(key, stored as Buffer, before);
  }

  remove(key: Uint8Array): boolean {
    if (key.length > MAX_KEY_BYTES) return false;
    const before = this.#rows.outline(key);
    this.#replace(key, undefined, before);
    return this.#isVisible(before);
  }

  move(from: Uint8Array, to: Uint8Array): void {
    const stored = this.get(from);
    if (!stored || Buffer.compare(from, to) === 0) return;
    const kept = Buffer.from(stored);
    // `remove` would also dispose of the parts, which the other key needs.
    this.#rows.remove(from);
    this.onChange?.(from, undefined, this.doing, false);
    this.put(to, kept);
  }

  clear(): void {
    this.hasCollections = false;
    this.#rows.clear();
    this.parts.clear();
    this.onChange?.(undefined, undefined, this.doing, false);
  }

  /** Exchanges all rows with the other keyspace. */
  exchange(other: LayeredKeyspace): void {
    [this.hasCollections, other.hasCollections] = [other.hasCollections, this.hasCollections];
    this.#rows.exchange(other.#rows);
    this.parts.exchange(other.parts);
    this.#mayHaveDisposed = true;
    other.#mayHaveDisposed = true;
    this.onChange?.(undefined, undefined, this.doing, false);
  }

  /** The same data, for trial changes that nobody else sees. */
  scratch(): LayeredKeyspace {
    return new LayeredKeyspace(this.#rows.scratch(), this.parts.scratch());
  }

  /** Of scratch data: what `absorb` takes. It is no copy. */
  get changes(): KeyspaceChanges {
    const [rows, parts] = [this.#rows.layer.overlay.image, this.parts.layer.overlay.image];
    return { rows, parts, hasCollections: this.hasCollections, hasDisposed: this.#hasEverDisposed };
  }

  /** Makes the changes of scratch data for good, without telling `onChange`. */
  absorb({ rows, parts, hasCollections, hasDisposed }: KeyspaceChanges): void {
    this.#rows.absorb(rows);
    this.parts.absorb(parts);
    this.hasCollections = hasCollections || (this.hasCollections && !rows.hidesBeneath);
    this.#mayHaveDisposed ||= hasDisposed;
  }

  /** Call this after something else has written to the tree. */
  renew(hasCollections: boolean): void {
    this.hasCollections = hasCollections;
    this.#mayHaveDisposed = true;
    this.parts.renew();
  }

  /** Drops the changes in memory. Call `clear` before the rows are read again. */
  abandon(): void {
    this.#rows.abandon();
    this.parts.abandon();
  }

  /** Finds the same keys on every replica, whether a replica still has them in memory or in the tree. */
  reap(limit: number): number {
    const due: Buffer[] = [];
    for (const { key } of this.#rows.layer.expiringBefore(this.now + 1)) {
      if (due.length >= limit) break;
      due.push(key);
    }
    for (const key of due) {
      this.#replace(key, undefined);
      // Tell the listener here: `#replace` does not, because an expired key is already invisible to `get`.
      this.onChange?.(key, undefined, this.doing, false);
    }
    if (this.#hasDisposed()) reapDisposed(this.parts, limit);
    return due.length;
  }

  /** The time at which there is something to reap; undefined if there never will be. */
  nextReap(): number | undefined {
    return this.#hasDisposed() ? 0 : this.nextExpiry();
  }

  #hasDisposed(): boolean {
    if (this.#mayHaveDisposed) this.#mayHaveDisposed = !this.parts.isUnused && hasDisposed(this.parts);
    return this.#mayHaveDisposed;
  }

  /** The time at which the next key expires, if any does. */
  nextExpiry(): number | undefined {
    return this.expiries(1)[0];
  }

  /** The times at which the next keys expire, the earliest first. */
  expiries(limit: number): readonly number[] {
    const times: number[] = [];
    for (const { expiresAt } of this.#rows.layer.expiringBefore(MAX_TIME_MS)) if (times.push(expiresAt) >= limit) break;
    return times;
  }

  /**
   * Stores or removes the value, and disposes of the parts of a collection that it replaces. While no collection has
   * parts, the old value need not be read.
   */
  #replace(key: Uint8Array, stored: Buffer | undefined, before?: Buffer): void {
    const isOldNeeded = !this.parts.isUnused || (stored ? this.tellsNew : this.onChange !== undefined);
    const old = before ?? (isOldNeeded ? this.#rows.outline(key) : undefined);
    if (!this.parts.isUnused) {
      const id = old && spreadIdIn(old);
      if (id !== undefined && !(stored && spreadIdIn(stored) === id)) {
        dispose(this.parts, id);
        this.#mayHaveDisposed = true;
        this.#hasEverDisposed = true;
      }
    }
    const isRemoval = !stored && this.#isVisible(old);
    const isNew = this.tellsNew && stored !== undefined && !this.#isVisible(old);
    if (stored && isCollection(stored)) this.hasCollections = true;
    if (stored) this.#rows.put(key, stored);
    else this.#rows.remove(key);
    if (stored || isRemoval) this.onChange?.(key, stored, this.doing, isNew);
  }
}
