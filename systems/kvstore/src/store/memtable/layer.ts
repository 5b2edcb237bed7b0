/**
 * One level of the store: a memtable (`Overlay`) over LMDB or another layer. Each read tries the memtable first, and
 * scans merge both. Expired keys are still visible here; the keyspace on top hides them. In all levels, a hash's expiry
 * is that of its first field if that is earlier (`firstExpiryIn`).
 */

import { compareBytes } from "../../buffers.ts";
import type { Span } from "../encoding/bytes.ts";
import { hashOf } from "../encoding/key-hash.ts";
import { firstExpiryIn } from "../encoding/value.ts";
import { type RangeQuery, type Row, withBounds } from "../keyspace.ts";
import { TombstoneRun } from "./gaps.ts";
import type { Overlay } from "./overlay.ts";
import type { ChangedRow } from "./row-format.ts";

export interface ExpiringKey {
  readonly key: Buffer;
  readonly expiresAt: number;
}

/** Whether a key exists, and its expiry if it has one. */
export type Presence = "absent" | { readonly expiresAt: number | undefined };

/** The value of a tombstone, in a scan with `RangeQuery.withRemoved`. */
export const REMOVED = Buffer.alloc(0);

export interface LowerLayer {
  readonly size: number;
  readonly expiring: number;
  /** `hash` is the key's hash from key-hash.ts. `skipped` bytes at the start of the stored value are left out. */
  get(key: Uint8Array, hash?: number, skipped?: number): Buffer | undefined;
  /** Like `get`, but returns a span, which is cheaper than a view. */
  find(key: Uint8Array, hash: number, skipped: number): Span | undefined;
  /** Like `get`, but a long string may be truncated after its expiry. It costs the same for any value. */
  getHeader(key: Uint8Array, hash: number): Buffer | undefined;
  /** The length of what `get` would return. It costs the same for any value. */
  lengthOf(key: Uint8Array, hash: number): number | undefined;
  /** Tells what `get` would find, but does not cache the row. */
  peek(key: Uint8Array): Presence;
  /** Rows in key order, or in reverse. */
  rows(query: RangeQuery): Iterable<Row>;
  /** The keys after `after` that expire before `time`, ordered by expiry, then by key. */
  expiringBefore(time: number, after?: ExpiringKey): Iterable<ExpiringKey>;
}

export class Layer implements LowerLayer {
  overlay: Overlay;
  /** May be replaced only by a layer with the same rows, since the overlay caches facts about them. */
  lower: LowerLayer;

  constructor(overlay: Overlay, lower: LowerLayer) {
    this.overlay = overlay;
    this.lower = lower;
  }

  get size(): number {
    return this.#countDelta().size + (this.overlay.hidesLower ? 0 : this.lower.size);
  }

  get expiring(): number {
    return this.#countDelta().expiring + (this.overlay.hidesLower ? 0 : this.lower.expiring);
  }

  get(key: Uint8Array, hash = hashOf(key), skipped = 0): Buffer | undefined {
    const position = this.overlay.positionOf(key, hash);
    if (position >= 0) return this.overlay.storedAt(position, skipped);
    return this.overlay.hidesLower ? undefined : this.lower.get(key, hash, skipped);
  }

  find(key: Uint8Array, hash: number, skipped: number): Span | undefined {
    const position = this.overlay.positionOf(key, hash);
    if (position >= 0) return this.overlay.spanAt(position, skipped);
    return this.overlay.hidesLower ? undefined : this.lower.find(key, hash, skipped);
  }

  getHeader(key: Uint8Array, hash: number): Buffer | undefined {
    const position = this.overlay.positionOf(key, hash);
    if (position >= 0) return this.overlay.storedAt(position);
    return this.overlay.hidesLower ? undefined : this.lower.getHeader(key, hash);
  }

  lengthOf(key: Uint8Array, hash: number): number | undefined {
    const position = this.overlay.positionOf(key, hash);
    if (position < 0) return this.overlay.hidesLower ? undefined : this.lower.lengthOf(key, hash);
    const span = this.overlay.spanAt(position);
    return span && span.end - span.start;
  }

  peek(key: Uint8Array): Presence {
    const position = this.overlay.positionOf(key, hashOf(key));
    if (position >= 0) return presenceOf(this.overlay.storedAt(position));
    return this.overlay.hidesLower ? "absent" : this.lower.peek(key);
  }

  rows(query: RangeQuery): Iterable<Row> {
    if (this.overlay.isEmpty) return this.lower.rows(query);
    const changes = this.overlay.within(query);
    const first = changes.next().value;
    if (!first && !this.overlay.hidesLower) return this.lower.rows(query);
    // With a limit, the rows beneath may end before the range does.
    const gaps = query.withRemoved || query.limit !== undefined ? undefined : this.overlay.gaps;
    return this.#mergeRows(query, first, changes, gaps && new TombstoneRun(gaps));
  }

  /** Merges the changes with the rows beneath. A changed row replaces the one with the same key. */
  *#mergeRows(
    query: RangeQuery,
    first: ChangedRow | undefined,
    later: Iterator<ChangedRow>,
    run?: TombstoneRun,
  ): Generator<Row> {
    const { overlay, lower } = this;
    const direction = query.isReverse ? -1 : 1;
    const beneath = (range: RangeQuery) => (overlay.hidesLower ? [] : lower.rows(range))[Symbol.iterator]();
    let changes = later;
    let rows = beneath(query);
    try {
      let change = first;
      let row: Row | undefined = rows.next().value;
      while (change || row) {
        const order = !change ? 1 : !row ? -1 : direction * compareBytes(change.key, row.key);
        const next = (order > 0 ? row : change) as ChangedRow;
        if (isRow(next)) {
          run?.end();
          yield next;
        } else if (query.withRemoved) yield { key: next.key, stored: REMOVED };
        const gapEnd = isRow(next) ? undefined : run?.pass(next.key, direction);
        if (gapEnd) {
          const rest = rangeAfter(query, gapEnd);
          if (!rest) break;
          rows.return?.();
          [changes, rows] = [overlay.within(rest), beneath(rest)];
        }
        if (gapEnd || order >= 0) row = rows.next().value;
        if (gapEnd || order <= 0) change = changes.next().value;
      }
      run?.end();
    } finally {
      rows.return?.();
    }
  }

  /**
   * Expired keys that were just deleted stay first in the lower layer's index until the next flush. So the overlay
   * remembers where their tombstones end (`shadowedUntil`): skipping them again for each log entry would be slow.
   */
  *expiringBefore(time: number, after?: ExpiringKey): Generator<ExpiringKey> {
    const { overlay } = this;
    const changed = overlay.expiringBefore(time, after);
    let next = changed.next().value;
    const { shadowedUntil } = overlay;
    let isShadowed = !after || (shadowedUntil !== undefined && !isBefore(shadowedUntil, after));
    for (const row of overlay.hidesLower ? [] : this.lower.expiringBefore(time, isShadowed ? shadowedUntil : after)) {
      if (overlay.positionOf(row.key, hashOf(row.key)) >= 0) {
        if (isShadowed) overlay.shadowedUntil = row;
        continue;
      }
      isShadowed = false;
      for (; next && isBefore(next, row); next = changed.next().value) yield next;
      yield row;
    }
    for (; next; next = changed.next().value) yield next;
  }

  #countDelta(): { readonly size: number; readonly expiring: number } {
    return this.overlay.countDelta((key) => this.lower.peek(key));
  }
}

/** What is left of a walk once it has passed the key; undefined if nothing is. */
function rangeAfter(query: RangeQuery, key: Buffer): RangeQuery | undefined {
  const { start, end, includeEnd, isReverse } = query;
  if (isReverse) return start && compareBytes(key, start) <= 0 ? undefined : withBounds(query, start, key, false);
  return end && compareBytes(key, end) >= 0
    ? undefined
    : { ...withBounds(query, key, end, includeEnd), afterStart: true };
}

const presenceOf = (stored: Buffer | undefined): Presence => (stored ? { expiresAt: firstExpiryIn(stored) } : "absent");

const isRow = (change: ChangedRow): change is ChangedRow & Row => change.stored !== undefined;

const isBefore = (a: ExpiringKey, b: ExpiringKey): boolean =>
  a.expiresAt < b.expiresAt || (a.expiresAt === b.expiresAt && Buffer.compare(a.key, b.key) < 0);
