/**
 * The keyspace that commands use: in-memory changes merged over the data in LMDB, without expired keys. It has two
 * tables: the keys, and the `parts`, which are the rows of large collections (collections/parts.ts). Deleting such a
 * collection only marks it as "disposed"; `reap` removes its parts later, along with expired keys. This object is
 * database 0. The other databases (database.ts) call its methods with their index.
 */

import { newerVersion } from "../../errors.ts";
import { clearHashCounts, countHashes, hashCountsOf, MAIN_COUNTS_KEY } from "../collections/fields/counts.ts";
import { collectionIdIn } from "../collections/head.ts";
import { dispose, lastCollectionId } from "../collections/parts.ts";
import { isWholeAbove, LONG_BYTES } from "../collections/strings.ts";
import {
  DATABASES,
  type DatabaseDirectory,
  FIRST_DIRECTORY,
  MAIN_DB,
  readDirectory,
  writeDirectory,
} from "../databases/directory.ts";
import { PhysicalDbRows } from "../databases/physical-db-rows.ts";
import { directoryAfterFlush, disposeMarked, hasLeftovers, reclaim, spareUntilFlush } from "../databases/reclaim.ts";
import { hasFieldTimes, isCollection, isExpired } from "../encoding/value.ts";
import {
  type ChangeListener,
  type CurrentOperation,
  checkKeyLength,
  type Keyspace,
  MAX_KEY_BYTES,
  type OperationRunner,
  type RangeQuery,
  type Row,
  type SplitCause,
  type SplitListener,
  withoutLimit,
} from "../keyspace.ts";
import { type KeyCounts, type KeyRows, type LayeredRows, ROW_STEPS, rowMemory } from "../layered-rows.ts";
import type { KeyspaceChanges } from "../memtable/overlay.ts";
import { chargeLoadedMemory, chargeSteps } from "../meter.ts";
import { Database } from "./database.ts";
import { DisposedParts } from "./disposed-parts.ts";
import { expireDue } from "./expiry.ts";
import { countKeys } from "./key-counts.ts";
import { KeyspaceTime } from "./keyspace-time.ts";
import { Savepoint } from "./savepoint.ts";
import { SlotOwnership } from "./slot-ownership.ts";

export class LayeredKeyspace extends KeyspaceTime implements Keyspace {
  readonly index: number = 0;
  operation: CurrentOperation | undefined;
  runner: OperationRunner | undefined;
  warn: Keyspace["warn"];
  /** Called for each key that has changed, once its operation has succeeded. */
  onChange: ChangeListener | undefined;
  onSplitSuggested: SplitListener | undefined;
  /** Whether `onChange` gets `isNew`, which is otherwise false. This costs a lookup for each change. */
  tellsNew = false;
  /** Whether there has been a collection since the keyspace was last empty. */
  hasCollections = false;
  readonly parts: LayeredRows;
  readonly ownership: SlotOwnership;
  readonly savepoint: Savepoint;
  readonly #rows: LayeredRows;
  readonly #disposed: DisposedParts;
  /** The database directory, cached because every key access needs it. Null: not read yet. Undefined: there is none. */
  #knownDirectory: DatabaseDirectory | undefined | null = null;
  /** Whether any key may be a large collection or have fields that expire. Undefined until it is read. */
  #mayHaveDependents: boolean | undefined;

  constructor(rows: LayeredRows, parts: LayeredRows) {
    super(parts);
    this.#rows = rows;
    this.parts = parts;
    this.#disposed = new DisposedParts(parts);
    this.ownership = new SlotOwnership(this, rows);
    this.savepoint = new Savepoint(this, rows, parts);
  }

  get size(): number {
    return this.ownership.visibleCount(this.rowsOf(0).size);
  }

  get expiring(): number {
    return this.count(0).expiring;
  }

  get hasDatabases(): boolean {
    return this.#directory() !== undefined;
  }

  /** A method, because a private getter costs a call into V8's runtime, and every command uses this. */
  #directory(): DatabaseDirectory | undefined {
    if (this.#knownDirectory === null)
      this.#knownDirectory = this.parts.isUnused ? undefined : readDirectory(this.parts);
    return this.#knownDirectory;
  }

  #setDirectory(directory: DatabaseDirectory): void {
    writeDirectory(this.parts, directory);
    this.#knownDirectory = directory;
  }

  database(index: number): Keyspace {
    if (index >= DATABASES) throw newerVersion(`database ${index}`);
    return index === 0 ? this : new Database(this, index);
  }

  /** Where the keys of a database are, until the next swap or flush. */
  rowsOf(database: number): KeyRows {
    return this.physicalRowsOf(this.physicalDbOf(database));
  }

  physicalRowsOf(physicalDb: number): KeyRows {
    return physicalDb === MAIN_DB ? this.#rows : new PhysicalDbRows(this.parts, physicalDb);
  }

  physicalDbOf(database: number): number {
    return this.#directory()?.areas[database] ?? database;
  }

  /** How many hashes of a database have fields that expire. */
  countExpiringHashes(database: number): number {
    return hashCountsOf(this.parts, this.physicalDbOf(database)).all;
  }

  /** Counts the keys of one database, or of all. Counting the table of keys is slow, so `main` may give its counts. */
  count(database?: number, main: KeyCounts = this.#rows): KeyCounts {
    const physicalDbs = this.#directory()?.areas ?? [MAIN_DB];
    return countKeys(this, database === undefined ? physicalDbs : physicalDbs.slice(database, database + 1), main);
  }

  /** The memory that the changes of the newest layer take. */
  get changedBytes(): number {
    return this.#rows.layer.overlay.sizeBytes + this.parts.layer.overlay.sizeBytes;
  }

  get(key: Uint8Array, database = 0): Buffer | undefined {
    if (key.length > MAX_KEY_BYTES) return undefined;
    this.ownership.checkRead(key);
    const stored = this.rowsOf(database).get(key);
    if (!this.#isVisible(stored)) return undefined;
    chargeLoadedMemory(stored.length);
    return stored;
  }

  getHeader(key: Uint8Array, database = 0): Buffer | undefined {
    const stored = key.length > MAX_KEY_BYTES ? undefined : this.rowsOf(database).getHeader(key);
    return this.#isVisible(stored) ? stored : undefined;
  }

  suggestSplit(key: Uint8Array, sizeBytes: number, cause: SplitCause, database = 0): void {
    this.onSplitSuggested?.(key, sizeBytes, cause, database);
  }

  #isVisible(stored: Buffer | undefined): stored is Buffer {
    return stored !== undefined && !isExpired(stored, this.now);
  }

  *range(query: RangeQuery, database = 0): Generator<Row> {
    let left = query.limit ?? Number.POSITIVE_INFINITY;
    if (left <= 0) return;
    const { hasHidden } = this.ownership;
    for (const row of this.rowsOf(database).rows(withoutLimit(query))) {
      chargeSteps(ROW_STEPS, row.stored.length);
      if (isExpired(row.stored, this.now) || (hasHidden && this.ownership.isForeign(row.key))) continue;
      if (isWholeAbove(row.stored, LONG_BYTES)) this.suggestSplit(row.key, row.stored.length, "read", database);
      if (!query.omitsStrings) chargeLoadedMemory(rowMemory(row));
      yield row;
      if (--left <= 0) return;
    }
  }

  checkPut(key: Uint8Array, database = 0): void {
    checkKeyLength(key, MAX_KEY_BYTES);
    this.ownership.checkWrite(key, database);
  }

  put(key: Uint8Array, stored: Uint8Array, before?: Buffer, database = 0): void {
    this.checkPut(key, database);
    this.#replace(database, key, stored as Buffer, before);
  }

  rewrite(key: Uint8Array, stored: Buffer, database = 0): void {
    this.#replace(database, key, stored, undefined, true);
  }

  /** Writes a key of another shard's slot, without calling `onChange`. `before` is the header of its present row. */
  replaceHidden(key: Uint8Array, stored: Buffer | undefined, before: Buffer | undefined): void {
    this.#replace(0, key, stored, before, true);
  }

  remove(key: Uint8Array, database = 0): boolean {
    if (key.length > MAX_KEY_BYTES) return false;
    this.ownership.checkWrite(key, database);
    const before = this.rowsOf(database).getHeader(key);
    const isVisible = this.#isVisible(before);
    if (before) this.#replace(database, key, undefined, before);
    return isVisible;
  }

  move(from: Uint8Array, to: Uint8Array, target = 0, source = 0): void {
    const stored = this.get(from, source);
    if (!stored || (source === target && Buffer.compare(from, to) === 0)) return;
    const kept = Buffer.from(stored);
    this.ownership.checkWrite(to, target);
    this.ownership.checkWrite(from, source);
    // `remove` would also dispose of the parts, which the other key needs.
    this.rowsOf(source).remove(from, kept);
    countHashes(this.parts, this.physicalDbOf(source), kept, undefined);
    this.savepoint.notify(from, undefined, this.operation, false, source);
    this.put(to, kept, undefined, target);
    const id = source !== target && this.rowsOf(target) === this.#rows ? collectionIdIn(kept) : undefined;
    if (id !== undefined) spareUntilFlush(this.parts, id, this.#directory() as DatabaseDirectory);
  }

  flush(database = 0): void {
    const rows = this.rowsOf(database);
    clearHashCounts(this.parts, this.physicalDbOf(database));
    if (rows === this.#rows) this.#rows.clear();
    if (rows === this.#rows || rows.size > 0)
      this.#setDirectory(directoryAfterFlush(this.parts, this.#directory() ?? FIRST_DIRECTORY, database));
    this.savepoint.notify(undefined, undefined, this.operation, false, database);
  }

  swap(first: number, second: number): void {
    this.ownership.checkDatabases();
    const directory = this.#directory() ?? FIRST_DIRECTORY;
    const { areas: physicalDbs } = directory;
    this.#setDirectory({
      ...directory,
      areas: physicalDbs.with(first, physicalDbs[second] as number).with(second, physicalDbs[first] as number),
    });
    for (const database of [first, second])
      this.savepoint.notify(undefined, undefined, this.operation, false, database);
  }

  clear(): void {
    this.hasCollections = false;
    this.#rows.clear();
    this.parts.clear();
    this.#resetCaches();
    this.savepoint.notify(undefined, undefined, this.operation, false);
  }

  exchange(other: LayeredKeyspace): void {
    [this.hasCollections, other.hasCollections] = [other.hasCollections, this.hasCollections];
    this.#rows.exchange(other.#rows);
    this.parts.exchange(other.parts);
    this.invalidate();
    other.invalidate();
    this.savepoint.notify(undefined, undefined, this.operation, false);
  }

  /** Drops all that was derived from the rows. */
  invalidate(): void {
    this.#disposed.mayExist = true;
    this.#resetCaches();
  }

  #resetCaches(): void {
    this.#disposed.lastReaped = undefined;
    this.#knownDirectory = null;
    this.#mayHaveDependents = undefined;
    this.cacheImportGate(undefined);
    this.ownership.invalidate();
  }

  /** A throwaway overlay of the data, for a dry run that nobody else sees. */
  scratch(): LayeredKeyspace {
    const scratch = new LayeredKeyspace(this.#rows.scratch(), this.parts.scratch());
    scratch.#knownDirectory = this.#directory();
    scratch.#mayHaveDependents = this.#mayHaveDependents;
    scratch.onSplitSuggested = this.onSplitSuggested;
    scratch.ownership.inherit(this.ownership);
    scratch.cacheImportGate(this.importGate);
    return scratch.setTime(this.timeMs);
  }

  /** The changes of a scratch keyspace, for `absorb`. They are not copied. */
  get changes(): KeyspaceChanges {
    const [rows, parts] = [this.#rows.layer.overlay.image, this.parts.layer.overlay.image];
    return { rows, parts, hasCollections: this.hasCollections, hasDisposed: this.#disposed.hasAdded };
  }

  /** Commits the changes of a scratch keyspace, without calling `onChange`. */
  absorb({ rows, parts, hasCollections, hasDisposed }: KeyspaceChanges): void {
    this.#rows.absorb(rows);
    this.parts.absorb(parts);
    this.#resetCaches();
    this.hasCollections = hasCollections || (this.hasCollections && !parts.hidesLower);
    this.#disposed.mayExist ||= hasDisposed;
  }

  /** Copies this scratch keyspace's changes to its base. Returns false instead after a flush or a change of slots. */
  commitTo(base: LayeredKeyspace): boolean {
    if (this.#rows.layer.overlay.hidesLower || this.ownership.record !== base.ownership.record) return false;
    this.#rows.commitTo(base.#rows);
    this.parts.commitTo(base.parts);
    base.hasCollections ||= this.hasCollections;
    base.#disposed.mayExist ||= this.#disposed.hasAdded;
    [base.#mayHaveDependents, base.#knownDirectory] = [this.#mayHaveDependents, this.#knownDirectory];
    base.cacheImportGate(this.importGate);
    return true;
  }

  /** Call this after something else has written to LMDB. */
  renew(hasCollections: boolean): void {
    this.hasCollections = hasCollections;
    this.#rows.renew();
    this.parts.renew();
    this.invalidate();
  }

  /** Stores a row of the parts as a backup has it. */
  restorePart(key: Uint8Array, stored: Uint8Array): void {
    this.#knownDirectory = null;
    this.#mayHaveDependents = true;
    // Skip the backup's counts of hashes: `put` counts them again, without the keys that have expired since.
    if (!MAIN_COUNTS_KEY.equals(key)) this.parts.put(key, stored);
  }

  /** Drops the changes in memory. Call `clear` before the rows are read again. */
  abandon(): void {
    this.#rows.abandon();
    this.parts.abandon();
    this.ownership.abandon();
    this.#knownDirectory = undefined;
    this.cacheImportGate("none");
  }

  /** Deletes the same keys on every replica, whether the replica has them in memory or in LMDB. */
  reap(limit: number): number {
    const directory = this.#directory();
    const dueCount = expireDue(this, this.#rows, directory, limit);
    if (directory && hasLeftovers(directory)) {
      this.#setDirectory(reclaim(this.parts, directory, limit));
      this.#disposed.added();
    }
    this.#disposed.reap(limit);
    return dueCount;
  }

  /** The time at which there is expired or deleted data to clean up; undefined if there never will be. */
  nextReap(): number | undefined {
    const directory = this.#directory();
    if ((directory && hasLeftovers(directory)) || this.#disposed.exist()) return 0;
    return this.isImporting ? undefined : this.nextExpiry();
  }

  nextExpiry(): number | undefined {
    const [first] = this.ownership.reapable(this.#rows);
    const [other] = this.hasDatabases ? this.ownership.reapable(this.parts) : [];
    const times = [first, other].flatMap((row) => row?.expiresAt ?? []);
    return times.length === 0 ? undefined : Math.min(...times);
  }

  /**
   * Stores or removes the value, and disposes of the parts of a collection that it replaces. The old value is only read
   * if it is needed: for its parts or field TTLs, for `onChange`, or for the key count of another database.
   */
  #replace(database: number, key: Uint8Array, stored: Buffer | undefined, before?: Buffer, isHidden = false): void {
    const rows = this.rowsOf(database);
    const isMain = rows === this.#rows;
    if (!isMain && stored && !this.hasDatabases) this.#setDirectory(FIRST_DIRECTORY);
    this.#mayHaveDependents ??=
      !this.parts.isUnused && (lastCollectionId(this.parts) > 0 || hashCountsOf(this.parts, MAIN_DB).all > 0);
    const isOldNeeded = !isMain || this.#mayHaveDependents || (stored ? this.tellsNew : this.onChange !== undefined);
    const old =
      (isMain ? before : undefined) ?? (isOldNeeded && !(isHidden && isMain) ? rows.getHeader(key) : undefined);
    const oldId = old && collectionIdIn(old);
    const id = stored && collectionIdIn(stored);
    if (oldId !== undefined && oldId !== id && !this.parts.isUnused) {
      (this.hasDatabases ? disposeMarked : dispose)(this.parts, oldId);
      this.#disposed.added();
    }
    if (id !== undefined || (stored && hasFieldTimes(stored))) this.#mayHaveDependents = true;
    const isRemoval = !stored && this.#isVisible(old);
    const isNew = this.tellsNew && stored !== undefined && !this.#isVisible(old);
    if (stored && isCollection(stored)) this.hasCollections = true;
    if ((stored && hasFieldTimes(stored)) || (old && hasFieldTimes(old)))
      countHashes(this.parts, this.physicalDbOf(database), old, stored);
    if (stored) rows.put(key, stored, old);
    else rows.remove(key, old);
    if ((stored || isRemoval) && !isHidden) this.savepoint.notify(key, stored, this.operation, isNew, database);
  }
}
