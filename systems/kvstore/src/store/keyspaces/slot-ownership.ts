/**
 * Restricts a shard's keyspace to the hash slots that it owns. The ownership (the "record", see shards/record.ts) is
 * stored as a row of the data, so it is always consistent with the keys: in a dry run, on another thread, and on a
 * lagging replica. An unsharded store has no record, and nothing is checked.
 *
 * @format kvstore: A shard's record of its slots
 * Rows in `state/` and in snapshots:
 *
 *     0 (48 bit) | 16                      the record, as JSON
 *     0 (48 bit) | 17 | batch (48 bit)     a piece of a large value that is being moved to this shard
 *
 * @since 0.1.0: these rows switch `state/` to at least format 10 or 11, which older releases refuse.
 * @since 0.5.0: the record has `history`, which older releases ignore.
 */

import { formatCount } from "@coracle/base";
import { KvStoreError } from "../../errors.ts";
import { afterFlush, applyChange, ownSlots, type ShardRecord } from "../../shards/record.ts";
import { countSlots, SLOTS, slotOf, slotTable } from "../../shards/slot.ts";
import { CollectionParts, isSystemRow } from "../collections/parts.ts";
import { MAIN_DB } from "../databases/directory.ts";
import { keyIn, physicalDbOf } from "../databases/physical-db-rows.ts";
import { markShardsFormat } from "../format-mark.ts";
import type { KeyspaceOwnership } from "../keyspace.ts";
import type { KeyCounts, KeyRows, LayeredRows } from "../layered-rows.ts";
import type { ExpiringKey } from "../memtable/layer.ts";
import type { LayeredKeyspace } from "./layered-keyspace.ts";

const RECORD = 16;
export const PIECES = 17;
export const RECORD_KEY = Buffer.of(0, 0, 0, 0, 0, 0, RECORD);

/** Whether this row of the parts table is the record or a piece. Backups leave both out. */
export const isSlotsRow = (key: Buffer): boolean => (key[6] === RECORD || key[6] === PIECES) && isSystemRow(key);

/** FOREIGN: another shard owns the slot. OPEN: this one does. FROZEN: it does, but a migration blocks writes. */
const [FOREIGN, OPEN, FROZEN] = [0, 1, 2];
/** The search for expired keys skips at most this many foreign or frozen keys. Later keys wait until those are gone. */
const MAX_SKIPPED_KEYS = 4096;
const NO_KEYS: KeyCounts = { size: 0, expiring: 0 };

interface SlotStates {
  readonly record: ShardRecord;
  /** For each slot; undefined while all are open. */
  readonly states: Uint8Array | undefined;
}

function slotStatesOf(record: ShardRecord): SlotStates {
  const owned = ownSlots(record);
  const frozen = record.outgoing?.stage === "frozen" ? record.outgoing.move.slots : [];
  if (frozen.length === 0 && countSlots(owned) === SLOTS) return { record, states: undefined };
  const states = slotTable(owned);
  for (const [first, last] of frozen) states.fill(FROZEN, first, last + 1);
  return { record, states };
}

export const recordIn = (text: Buffer): ShardRecord => JSON.parse(text.toString()) as ShardRecord;

export class SlotOwnership implements KeyspaceOwnership {
  readonly space: LayeredKeyspace;
  /** The table of keys, with hidden and expired ones. */
  readonly keys: LayeredRows;
  /** Null until it is read. */
  #cached: SlotStates | undefined | null = null;

  constructor(space: LayeredKeyspace, keys: LayeredRows) {
    this.space = space;
    this.keys = keys;
  }

  /** The keys of database 0, with hidden and expired ones. Valid until the next flush. */
  get rows(): KeyRows {
    return this.space.rowsOf(0);
  }

  /** Whether SWAPDB has put database 0 into the table of parts (databases/directory.ts). */
  get isSwapped(): boolean {
    return this.space.physicalDbOf(0) !== MAIN_DB;
  }

  /** The key of database 0 that a row of the parts holds, if any. */
  swappedKeyIn(rowKey: Buffer): Buffer | undefined {
    return physicalDbOf(rowKey) === this.space.physicalDbOf(0) ? keyIn(rowKey) : undefined;
  }

  #keyOf(table: LayeredRows, rowKey: Buffer): Buffer {
    return table === this.keys ? rowKey : (this.swappedKeyIn(rowKey) ?? rowKey);
  }

  get record(): ShardRecord | undefined {
    return this.#slotStates?.record;
  }

  get #slotStates(): SlotStates | undefined {
    if (this.#cached === null) {
      const { parts } = this.space;
      const text = parts.isUnused ? undefined : parts.value(RECORD_KEY);
      this.#cached = text && slotStatesOf(recordIn(text));
    }
    return this.#cached;
  }

  /** Drops the cached record. Call this after anything but `write` may have changed its row. */
  invalidate(): void {
    this.#cached = null;
  }

  /** Call this when the rows must not be read any more. */
  abandon(): void {
    this.#cached = undefined;
  }

  /** For a throwaway overlay over the other's data, which saves reading the record again. */
  inherit(other: SlotOwnership): void {
    this.#cached = other.#slotStates;
  }

  write(record: ShardRecord): void {
    const { parts } = this.space;
    const rows = new CollectionParts(parts, 0);
    if (!record.incoming) for (const { key } of [...rows.range(PIECES)]) rows.remove(PIECES, key);
    rows.put(RECORD, new Uint8Array(0), Buffer.from(JSON.stringify(record)));
    markShardsFormat(parts);
    this.#cached = slotStatesOf(record);
  }

  #stateOf(key: Uint8Array): number {
    const states = this.#slotStates?.states;
    return states ? (states[slotOf(key)] as number) : OPEN;
  }

  /** Whether the key is this shard's, and not in a handover. */
  isOpen(key: Uint8Array): boolean {
    return this.#stateOf(key) === OPEN;
  }

  isForeign(key: Uint8Array): boolean {
    return this.#stateOf(key) === FOREIGN;
  }

  /** Whether keys of other shards' slots may be stored here (incoming or left over), which scans must hide. */
  get hasHidden(): boolean {
    const record = this.record;
    return record !== undefined && (record.hasLeftovers || record.incoming !== undefined);
  }

  /** `size` without the hidden keys. */
  visibleCount(size: number): number {
    return Math.max(0, size - (this.record?.hiddenKeys ?? 0));
  }

  /** Throws `wrong-slot` for a foreign key. */
  checkRead(key: Uint8Array): void {
    if (this.#stateOf(key) === FOREIGN) throw notHere(key);
  }

  /**
   * Like `checkRead`, before a write. The server holds back writes to a frozen slot. A write that arrives anyway can't
   * be refused, since it may be a part of a script. It aborts the migration instead, whose target would miss it.
   */
  checkWrite(key: Uint8Array, database: number): void {
    const record = this.record;
    if (!record) return;
    if (database !== 0) throw ONE_DATABASE;
    const state = this.#stateOf(key);
    if (state === FOREIGN) throw notHere(key);
    if (state === FROZEN) this.endFreeze();
  }

  /** Aborts a migration that is in its frozen stage. Call this for a change that would no longer reach the target. */
  endFreeze(): void {
    const { record } = this;
    if (record?.outgoing?.stage !== "frozen") return;
    this.write(applyChange(record, { type: "abort", id: record.outgoing.move.id }) ?? record);
  }

  checkDatabases(): void {
    if (this.record) throw ONE_DATABASE;
  }

  /** The rows that may be deleted on expiry. A migration's target must keep rows as the source sent them. */
  reapable(table: LayeredRows, beforeMs?: number): Iterable<ExpiringKey> {
    const keys = table.byExpiry(beforeMs);
    return this.hasHidden || this.record?.outgoing?.stage === "frozen" ? this.#openKeys(table, keys) : keys;
  }

  *#openKeys(table: LayeredRows, keys: Iterable<ExpiringKey>): Generator<ExpiringKey> {
    let skipped = 0;
    for (const one of keys) {
      if (this.isOpen(this.#keyOf(table, one.key))) yield one;
      else if (++skipped > MAX_SKIPPED_KEYS) return;
    }
  }

  /** Whether one of this shard's own keys may have expired. Unlike `reapable`, this counts the frozen ones too. */
  mayKeepExpired(): boolean {
    let skipped = 0;
    const table = this.isSwapped ? this.space.parts : this.keys;
    for (const { key } of table.byExpiry(this.space.now + 1))
      if (!this.isForeign(this.#keyOf(table, key)) || ++skipped > MAX_SKIPPED_KEYS) return true;
    return false;
  }

  /** Calls `wipe` to remove or replace all keys, but keeps the record. Throws `wrong-slot` in an incoming handover. */
  preserveSlotsDuring(wipe: () => void, mayBringForeignKeys = false): void {
    const before = this.record;
    const after = before && afterFlush(before, mayBringForeignKeys);
    if (before && !after) throw HANDING_OVER;
    wipe();
    if (after) this.write(after);
  }

  /** The reason why this store can't become the given shard; undefined if it can. */
  whyNotJoin(shard: number): string | undefined {
    const { space } = this;
    if (space.importGate !== "none") return IMPORT_UNDER_WAY;
    if (shard !== 0 && space.count().size > 0)
      return "it has keys from before it was a shard; remove them with FLUSHALL if they are not needed";
    return multiDatabaseProblem(space);
  }
}

export function multiDatabaseProblem(space: LayeredKeyspace): string | undefined {
  if (!space.hasDatabases) return undefined;
  const { isSwapped, rows } = space.ownership;
  const size = isSwapped ? space.count().size - rows.size : space.count(undefined, NO_KEYS).size;
  return size > 0
    ? `shards have only database 0, and others hold ${formatCount(size, "keys")}; move or flush them`
    : undefined;
}

const notHere = (key: Uint8Array): KvStoreError =>
  new KvStoreError("wrong-slot", `TRYAGAIN slot ${slotOf(key)} is not served by this shard; the key was not touched`);

export const IMPORT_UNDER_WAY = "a migration from Redis is under way; see kvstore migrate status";
export const HANDING_OVER = new KvStoreError("wrong-slot", "TRYAGAIN slots are being handed over; nothing was changed");
const ONE_DATABASE = new KvStoreError("bad-arguments", "ERR a store with shards has only database 0");
