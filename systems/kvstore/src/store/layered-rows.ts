/** A merged view of one table: the newest in-memory layer of changes over the older layers and LMDB. */
import { type Span, spanOf } from "./bytes.ts";
import { hashOf } from "./key-hash.ts";
import type { Parts, RangeQuery, Row } from "./keyspace.ts";
import { type Expiring, Layer } from "./layer.ts";
import { hold, OBJECT_BYTES, spend } from "./meter.ts";
import { Overlay, type OverlayImage } from "./overlay.ts";
import { keysIn } from "./row-format.ts";
import { rowBytes, type Tally } from "./tally.ts";
import type { TreeKeyspace } from "./tree-keyspace.ts";
import { MAX_TIME_MS } from "./value.ts";

type Beneath = Pick<TreeKeyspace, "forgetAll" | "size">;

/** The tag that precedes the string in a part's row. */
const TAG_BYTES = 1;
const NOTHING = Buffer.alloc(0);

/** What a walk spends on each row. */
export const ROW_STEPS = 3;

export const heldBy = ({ key, stored }: Row): number => OBJECT_BYTES + key.length + stored.length;

export interface Counts {
  readonly size: number;
  /** The number of keys with an expiry. */
  readonly expiring: number;
}

/** The keys of a database, including expired ones. */
export interface KeyRows extends Counts {
  get(key: Uint8Array): Buffer | undefined;
  outline(key: Uint8Array): Buffer | undefined;
  /** What the key's row counts in a tally; 0 if there is none. */
  bytesOf(key: Uint8Array): number;
  /** This charges the meter nothing, and takes no `limit`. */
  rows(query: RangeQuery): Iterable<Row>;
  /** The times at which the next keys expire, the earliest first. */
  expiries(limit: number): readonly number[];
  /** `old` is the outline of the key's present row. The table of keys does not need it. */
  put(key: Uint8Array, stored: Buffer, old: Buffer | undefined): void;
  remove(key: Uint8Array, old: Buffer | undefined): void;
}

export class LayeredRows implements Parts, KeyRows {
  /** Told the key of each row that changes, unless all do at once. The key is only valid during the call. */
  onWrite: ((key: Uint8Array) => void) | undefined;
  /** Set while the bytes of the rows are counted. */
  tally: Tally | undefined;
  #layer: Layer;
  #tree: Beneath;
  #isUnused: boolean;

  constructor(layer: Layer, tree: Beneath) {
    this.#layer = layer;
    this.#tree = tree;
    this.#isUnused = tree.size === 0;
  }

  get layer(): Layer {
    return this.#layer;
  }

  /** Whether there has been no row since the start, or since all rows were removed. Reading this costs nothing. */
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
  byExpiry(time = MAX_TIME_MS, after?: Expiring): Iterable<Expiring> {
    return this.#layer.expiringBefore(time, after);
  }

  expiries(limit: number): readonly number[] {
    const times: number[] = [];
    for (const { expiresAt } of this.byExpiry()) if (times.push(expiresAt) >= limit) break;
    return times;
  }

  get(key: Uint8Array): Buffer | undefined {
    const stored = this.#layer.get(key);
    spend(1, stored?.length);
    return stored;
  }

  /** Enough of the row for replacing or removing it: see `Beneath.outline`. */
  outline(key: Uint8Array): Buffer | undefined {
    spend(2);
    return this.#layer.outline(key, hashOf(key));
  }

  bytesOf(key: Uint8Array): number {
    return rowBytes(key, this.#layer.lengthOf(key, hashOf(key)));
  }

  *range({ limit = Number.POSITIVE_INFINITY, ...span }: RangeQuery): Generator<Row> {
    let left = limit;
    if (left <= 0) return;
    for (const row of this.#layer.rows(span)) {
      spend(ROW_STEPS, row.stored.length);
      hold(heldBy(row));
      yield row;
      if (--left <= 0) return;
    }
  }

  put(key: Uint8Array, stored: Uint8Array): void {
    this.onWrite?.(key);
    this.#isUnused = false;
    this.tally?.replace(key, stored.length);
    this.#layer.overlay.set(key, stored);
  }

  value(key: Uint8Array): Buffer | undefined {
    const value = this.#layer.get(key, hashOf(key), TAG_BYTES);
    spend(1, value?.length);
    if (value) hold(value.length);
    return value;
  }

  roomFor(key: Uint8Array, length: number): Buffer {
    this.onWrite?.(key);
    this.#isUnused = false;
    this.tally?.replace(key, TAG_BYTES + length);
    return this.#layer.overlay.room(key, length, hashOf(key));
  }

  find(key: Uint8Array): Span | undefined {
    const span = this.#layer.find(key, hashOf(key), TAG_BYTES);
    spend(0.25, span && span.end - span.start);
    return span;
  }

  own(key: Uint8Array): Span | undefined {
    this.onWrite?.(key);
    const hash = hashOf(key);
    const { overlay } = this.#layer;
    const position = overlay.positionOf(key, hash);
    if (position >= 0) return overlay.spanAt(position, TAG_BYTES);
    const beneath = this.#layer.get(key, hash, TAG_BYTES);
    if (!beneath) return undefined;
    const own = overlay.room(key, beneath.length, hash);
    own.set(beneath);
    return spanOf(own);
  }

  splice(key: Uint8Array, from: number, to: number, length: number): Span {
    this.onWrite?.(key);
    this.#isUnused = false;
    const hash = hashOf(key);
    this.tally?.replace(key, (this.#layer.lengthOf(key, hash) ?? TAG_BYTES) - (to - from) + length);
    const { overlay } = this.#layer;
    const position = overlay.positionOf(key, hash);
    const changed = position < 0 ? undefined : overlay.splice(position, from, to, length);
    if (changed) return changed;
    const before = this.#layer.get(key, hash, TAG_BYTES) ?? NOTHING;
    const own = overlay.elastic(key, before.length - (to - from) + length, hash);
    before.copy(own, 0, 0, from);
    before.copy(own, from + length, to);
    return spanOf(own);
  }

  remove(key: Uint8Array): void {
    this.onWrite?.(key);
    this.tally?.replace(key, undefined);
    this.#layer.overlay.set(key, undefined);
  }

  clear(): void {
    this.#isUnused = true;
    this.#tree.forgetAll();
    this.#layer.overlay.clear();
    this.tally?.restart(true);
  }

  /** Takes over the changes that were made in an overlay from `scratch`. */
  absorb(changes: OverlayImage): void {
    if (this.onWrite) for (const key of keysIn(changes)) this.onWrite(key);
    if (changes.hidesBeneath) this.clear();
    if (changes.count > 0) this.#isUnused = false;
    this.tally?.add(keysIn(changes), -1);
    this.#layer.overlay.absorb(changes);
    this.tally?.add(keysIn(changes), 1);
  }

  /** A throwaway overlay of the rows, for a dry run that nobody else sees. */
  scratch(): LayeredRows {
    const tree = { forgetAll: () => {}, size: this.#isUnused ? 0 : 1 };
    return new LayeredRows(new Layer(new Overlay(), this.#layer), tree);
  }

  /** Call this after something else has written to LMDB. */
  renew(): void {
    this.#isUnused = this.#tree.size === 0 && this.#layer.overlay.isEmpty;
    this.tally?.restart(false);
  }

  /** Exchanges all rows with the other table. */
  exchange(other: LayeredRows): void {
    [this.#layer, other.#layer] = [other.#layer, this.#layer];
    [this.#tree, other.#tree] = [other.#tree, this.#tree];
    [this.#isUnused, other.#isUnused] = [other.#isUnused, this.#isUnused];
    this.tally?.restart(false);
  }

  /** Drops the changes in memory. Call `clear` before the rows are read again. */
  abandon(): void {
    this.#tree.forgetAll();
    this.#layer.overlay = new Overlay();
  }
}
