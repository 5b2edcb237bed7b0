/**
 * One table of rows, as in-memory layers over LMDB (layer.ts). Writes go to the newest layer. This class charges reads
 * to the work limit, and reports writes to `onWrite` and `sizeCounter`. It serves both as the table of keys (`KeyRows`)
 * and as the table for the rows of large collections (`PartsTable`, keyspace.ts).
 */

import { EMPTY } from "../buffers.ts";
import { type Span, spanOf } from "./encoding/bytes.ts";
import { hashOf } from "./encoding/key-hash.ts";
import { MAX_TIME_MS } from "./encoding/value.ts";
import {
  checkKeyLength,
  MAX_ROW_KEY_BYTES,
  type PartsTable,
  type RangeQuery,
  type Row,
  withoutLimit,
} from "./keyspace.ts";
import type { LmdbTable } from "./lmdb/lmdb-table.ts";
import { type ExpiringKey, Layer } from "./memtable/layer.ts";
import { Overlay, type OverlayImage, type RollbackOutcome } from "./memtable/overlay.ts";
import { keysIn } from "./memtable/row-format.ts";
import { rowBytes, type SizeCounter } from "./memtable/size-counter.ts";
import { chargeMemory, chargeSteps, OBJECT_BYTES } from "./meter.ts";

type LowerLayers = Pick<LmdbTable, "forgetAll" | "size">;

/** The type tag (value.ts) before the value in a large collection's row (a "part"). */
const TAG_BYTES = 1;

/** The cost of scanning one row, for the work limit (meter.ts). */
export const ROW_STEPS = 3;
export const COMPARED_ROW_STEPS = 1;

export const rowMemory = ({ key, stored }: Row): number => OBJECT_BYTES + key.length + stored.length;

export interface KeyCounts {
  readonly size: number;
  /** The number of keys with an expiry. */
  readonly expiring: number;
}

/** The keys of a database, including expired ones. */
export interface KeyRows extends KeyCounts {
  get(key: Uint8Array): Buffer | undefined;
  getHeader(key: Uint8Array): Buffer | undefined;
  /** What the key's row counts towards `maxmemory`; 0 if there is none. */
  bytesOf(key: Uint8Array): number;
  /** Does not count towards the work limit, and ignores `limit`. */
  rows(query: RangeQuery): Iterable<Row>;
  /** The times at which the next keys expire, the earliest first. */
  expiries(limit: number): readonly number[];
  /** `old` is the header of the key's present row. The table of keys does not need it. */
  put(key: Uint8Array, stored: Buffer, old: Buffer | undefined): void;
  remove(key: Uint8Array, old: Buffer | undefined): void;
}

export class LayeredRows implements PartsTable, KeyRows {
  /** Called with each changed key, except by `clear` and `exchange`. The key is only valid during the call. */
  onWrite: ((key: Uint8Array) => void) | undefined;
  /** Set while the bytes of the rows are counted. */
  sizeCounter: SizeCounter | undefined;
  #layer: Layer;
  #lmdb: LowerLayers;
  #isUnused: boolean;
  #wasUnused = false;

  constructor(layer: Layer, lmdb: LowerLayers) {
    this.#layer = layer;
    this.#lmdb = lmdb;
    this.#isUnused = lmdb.size === 0;
  }

  get layer(): Layer {
    return this.#layer;
  }

  /** Whether the table has stayed empty since it was opened or cleared. Unlike `size`, this costs nothing. */
  get isUnused(): boolean {
    return this.#isUnused;
  }

  get size(): number {
    return this.#layer.size;
  }

  get expiring(): number {
    return this.#layer.expiring;
  }

  rows(query: RangeQuery): Iterable<Row> {
    return this.#layer.rows(query);
  }

  /** The keys that expire before `time`, the earliest first. Those up to `after` are left out. */
  byExpiry(time = MAX_TIME_MS, after?: ExpiringKey): Iterable<ExpiringKey> {
    return this.#layer.expiringBefore(time, after);
  }

  expiries(limit: number): readonly number[] {
    const times: number[] = [];
    for (const { expiresAt } of this.byExpiry()) if (times.push(expiresAt) >= limit) break;
    return times;
  }

  get(key: Uint8Array): Buffer | undefined {
    const stored = this.#layer.get(key);
    chargeSteps(1, stored?.length);
    return stored;
  }

  /** Like `get`, but a long string may be truncated after its expiry. That suffices to replace or remove the row. */
  getHeader(key: Uint8Array): Buffer | undefined {
    chargeSteps(2);
    return this.#layer.getHeader(key, hashOf(key));
  }

  bytesOf(key: Uint8Array): number {
    return rowBytes(key, this.#layer.lengthOf(key, hashOf(key)));
  }

  *range(query: RangeQuery): Generator<Row> {
    let left = query.limit ?? Number.POSITIVE_INFINITY;
    if (left <= 0) return;
    for (const row of this.#layer.rows(withoutLimit(query))) {
      chargeSteps(query.isOnlyCompared ? COMPARED_ROW_STEPS : ROW_STEPS, row.stored.length);
      if (!query.isOnlyCompared) chargeMemory(rowMemory(row));
      yield row;
      if (--left <= 0) return;
    }
  }

  put(key: Uint8Array, stored: Uint8Array): void {
    this.#put(key, stored, hashOf(key));
  }

  #put(key: Uint8Array, stored: Uint8Array, hash: number): void {
    checkKeyLength(key, MAX_ROW_KEY_BYTES);
    this.onWrite?.(key);
    this.#isUnused = false;
    this.sizeCounter?.replace(key, stored.length);
    this.#layer.overlay.set(key, stored, hash);
  }

  value(key: Uint8Array): Buffer | undefined {
    const value = this.#layer.get(key, hashOf(key), TAG_BYTES);
    chargeSteps(1, value?.length);
    if (value) chargeMemory(value.length);
    return value;
  }

  allocate(key: Uint8Array, length: number): Buffer {
    checkKeyLength(key, MAX_ROW_KEY_BYTES);
    this.onWrite?.(key);
    this.#isUnused = false;
    this.sizeCounter?.replace(key, TAG_BYTES + length);
    return this.#layer.overlay.allocate(key, length, hashOf(key));
  }

  find(key: Uint8Array): Span | undefined {
    const span = this.#layer.find(key, hashOf(key), TAG_BYTES);
    chargeSteps(0.25, span && span.end - span.start);
    return span;
  }

  findWritable(key: Uint8Array): Span | undefined {
    this.onWrite?.(key);
    const hash = hashOf(key);
    const { overlay } = this.#layer;
    const position = overlay.positionOf(key, hash);
    if (position >= 0 && overlay.rows.prepareChangeAt(position)) return overlay.spanAt(position, TAG_BYTES);
    const before = this.#layer.get(key, hash, TAG_BYTES);
    if (!before) return undefined;
    const writable = overlay.allocate(key, before.length, hash);
    writable.set(before);
    return spanOf(writable);
  }

  splice(key: Uint8Array, from: number, to: number, length: number): Span {
    this.onWrite?.(key);
    this.#isUnused = false;
    const hash = hashOf(key);
    this.sizeCounter?.replace(key, (this.#layer.lengthOf(key, hash) ?? TAG_BYTES) - (to - from) + length);
    const { overlay } = this.#layer;
    const position = overlay.positionOf(key, hash);
    const changed = position < 0 ? undefined : overlay.splice(position, from, to, length);
    if (changed) return changed;
    const before = this.#layer.get(key, hash, TAG_BYTES) ?? EMPTY;
    const writable = overlay.allocateResizable(key, before.length - (to - from) + length, hash);
    before.copy(writable, 0, 0, from);
    before.copy(writable, from + length, to);
    return spanOf(writable);
  }

  remove(key: Uint8Array): void {
    this.onWrite?.(key);
    this.sizeCounter?.replace(key, undefined);
    this.#layer.overlay.set(key, undefined);
  }

  clear(): void {
    this.#isUnused = true;
    this.#lmdb.forgetAll();
    this.#layer.overlay.clear();
    this.sizeCounter?.restart(true);
  }

  /** Sets a savepoint (savepoint.ts). `onWrite` is not called again for the changes that are undone. */
  begin(): void {
    this.#wasUnused = this.#isUnused;
    this.sizeCounter?.save();
    this.#layer.overlay.begin();
  }

  commit(): void {
    this.#layer.overlay.commit();
  }

  rollBack(): RollbackOutcome {
    this.#isUnused = this.#wasUnused;
    this.sizeCounter?.restore();
    return this.#layer.overlay.rollBack();
  }

  /** Takes over the changes that were made in an overlay from `scratch`. */
  absorb(changes: OverlayImage): void {
    if (this.onWrite) for (const key of keysIn(changes)) this.onWrite(key);
    if (changes.hidesLower) this.clear();
    if (changes.count > 0) this.#isUnused = false;
    this.sizeCounter?.add(keysIn(changes), -1);
    this.#layer.overlay.absorb(changes);
    this.sizeCounter?.add(keysIn(changes), 1);
  }

  /** Copies the changes of an overlay from `scratch`. Unlike `absorb`, this keeps no mostly empty buffers. */
  commitTo(base: LayeredRows): void {
    const { rows } = this.#layer.overlay;
    rows.forEachRow((key, stored, hash, position) => {
      if (stored && rows.isResizableAt(position)) base.#overwrite(key, stored.subarray(TAG_BYTES), hash);
      else if (stored) base.#put(key, stored, hash);
      else base.remove(key);
    });
  }

  /** Changes the row in place if it can, as the `splice` did that made the value. */
  #overwrite(key: Uint8Array, value: Buffer, hash: number): void {
    const oldLength = (this.#layer.lengthOf(key, hash) ?? TAG_BYTES) - TAG_BYTES;
    const { bytes, start } = this.splice(key, 0, oldLength, value.length);
    bytes.set(value, start);
  }

  /** A throwaway overlay of the rows, for a dry run that nobody else sees. */
  scratch(): LayeredRows {
    const lmdb = { forgetAll: () => {}, size: this.#isUnused ? 0 : 1 };
    return new LayeredRows(new Layer(new Overlay({ isScratch: true }), this.#layer), lmdb);
  }

  /** Call this after something else has written to LMDB. */
  renew(): void {
    this.#layer.overlay.gaps?.clear();
    this.#isUnused = this.#lmdb.size === 0 && this.#layer.overlay.isEmpty;
    this.sizeCounter?.restart(false);
  }

  exchange(other: LayeredRows): void {
    [this.#layer, other.#layer] = [other.#layer, this.#layer];
    [this.#lmdb, other.#lmdb] = [other.#lmdb, this.#lmdb];
    [this.#isUnused, other.#isUnused] = [other.#isUnused, this.#isUnused];
    this.sizeCounter?.restart(false);
  }

  /** Drops the changes in memory. Call `clear` before the rows are read again. */
  abandon(): void {
    this.#lmdb.forgetAll();
    this.#layer.overlay = new Overlay();
  }
}
