/**
 * The store's own metadata in LMDB: the last applied entry and its time, which of the two table sets (lmdb-file.ts) is
 * live, and whether a snapshot is being installed.
 *
 * @format kvstore: The data file in `state/`
 * An LMDB file. Its format numbers come in pairs, and each `restore --replace` switches between the even number and the
 * odd one. A store uses the lowest pair that can hold its data. Older releases refuse a format that they don't know.
 * Formats 4 and higher last until the next FLUSHALL, except as noted below.
 * @since preview 2: format 3. Older releases open only format 2. To return to format 2, back up and restore once more,
 * or restore into an empty folder.
 * @since preview 2: formats 4 and 5, once you create a hash, list, set, sorted set or stream.
 * @since 0.1.0: formats 6 and 7, only while a log entry with more than 96 MiB of changes is partly written. To leave
 * these formats, start the newer release, then stop it.
 * @since 0.1.0: formats 8 and 9, once you write to or swap a database other than 0. If only database 0 has keys, older
 * releases can read the dump of `kvstore backup --format rdb`. Two new tables index the expiries in databases other
 * than 0. Older releases ignore those tables.
 * @since 0.1.0: formats 10 and 11, once a hash field gets an expiry. Setting `SHARDS` enables them permanently.
 * @since 0.2.0: formats 12 and 13, once a long string is split into a head row (kind 6) and pieces of 16,352 bytes. A
 * store also switches to them when you use a write command or option that Redis 8 or Valkey 9 introduced, start a live
 * migration, or shard the store after swapping database 0. Older releases can read the dump of
 * `kvstore backup --format rdb`.
 * @since 0.2.0: the row `time` of the table `facts` ends in a CRC-32 of the metadata. Older releases ignore the
 * checksum, and drop it with their first write.
 */

import { crc32 } from "node:zlib";
import type { Position } from "@coracle/lease-log";
import { allocate } from "../buffers.ts";
import { KvStoreError, UNKNOWN_FORMAT } from "../errors.ts";
import type { EntryProgress } from "./apply/applier.ts";
import { corrupt } from "./lmdb/damage.ts";
import type { LmdbFile, ReadableTable } from "./lmdb/lmdb-file.ts";
import type { StagedRestoreState } from "./lmdb/restore-state.ts";

type MetaTable = LmdbFile["meta"];

const APPLIED = Buffer.from("applied");
const TIME = Buffer.from("time");
const RESTORING = Buffer.from("restoring");
const PROGRESS = Buffer.from("progress");
const REPLACEMENT = Buffer.from("replacement");

/**
 * The format of the rows, with one number for each table set that may be live. It is stored with the position, so all
 * data has it. Each feature has its own pair, so that older versions refuse data that they would misread: collections,
 * a half-applied log entry (applier.ts), databases other than 0, shards or field TTLs, and split strings
 * (format-mark.ts).
 */
const FORMATS = [2, 3] as const;
const COLLECTION_FORMATS = [4, 5] as const;
const PARTIAL_FORMATS = [6, 7] as const;
const DATABASE_FORMATS = [8, 9] as const;
const SHARDS_FORMATS = [10, 11] as const;
const SPLIT_STRINGS_FORMATS = [12, 13] as const;
const READABLE: readonly number[] = [
  FORMATS,
  COLLECTION_FORMATS,
  PARTIAL_FORMATS,
  DATABASE_FORMATS,
  SHARDS_FORMATS,
  SPLIT_STRINGS_FORMATS,
].flat();
const POSITION_BYTES = 13;
const TIME_BYTES = 6;
const CHECKED_TIME_BYTES = TIME_BYTES + 4;

/** Throws `damaged` when the data was written in another format, but without the cause that would start a repair. */
export function readPosition(meta: ReadableTable, dir: string): Position {
  const bytes = meta.getBinary(APPLIED);
  if (!bytes) return { epoch: 0, index: 0 };
  if (bytes.length !== POSITION_BYTES || !READABLE.includes(bytes[12] as number))
    throw new KvStoreError(
      "damaged",
      `The data in ${dir} was written by another version of kvstore (this one reads formats ${READABLE.join(", ")}). ` +
        "Nothing was changed. Run that version, or restore a backup into an empty folder.",
      { cause: UNKNOWN_FORMAT },
    );
  return { epoch: bytes.readUIntBE(0, 6), index: bytes.readUIntBE(6, 6) };
}

/** Whether there has been a collection since the data was last empty. */
export const readHasCollections = (meta: ReadableTable): boolean => formatIn(meta) >= COLLECTION_FORMATS[0];

const formatIn = (meta: ReadableTable): number => meta.getBinary(APPLIED)?.[12] ?? FORMATS[0];

/** What the data may have beside strings in database 0. Each includes those before it. */
export type FormatFeatures = "none" | "collections" | "databases" | "shards" | "splitStrings";

const FORMATS_OF = {
  none: FORMATS,
  collections: COLLECTION_FORMATS,
  databases: DATABASE_FORMATS,
  shards: SHARDS_FORMATS,
  splitStrings: SPLIT_STRINGS_FORMATS,
};

export interface StoreMetadata {
  readonly position: Position;
  readonly timeMs: number;
  readonly restoreState: StagedRestoreState;
  readonly features: FormatFeatures;
  /** Given if the data has a part of the entry after `position` too. */
  readonly progress?: EntryProgress | undefined;
}

/**
 * The checksum of all these rows follows the time in its row. Versions without it ignore it there, and drop it with
 * their first write. In a row of its own, it would outlive a downgrade and then look like damage.
 */
export function writeMetadata(meta: MetaTable, metadata: StoreMetadata): void {
  writePosition(meta, metadata);
  writeRestoreState(meta, metadata.restoreState);
  writeCheckedTime(meta, metadata.timeMs);
}

/** Keeps the rest of the metadata, and with it the live table set. */
export function replaceRestoreState(meta: MetaTable, state: StagedRestoreState): void {
  writeRestoreState(meta, state);
  writeCheckedTime(meta, readTime(meta));
}

function writeCheckedTime(meta: MetaTable, timeMs: number): void {
  const time = Buffer.alloc(CHECKED_TIME_BYTES);
  time.writeUIntBE(timeMs, 0, TIME_BYTES);
  time.writeUInt32BE(checksumOf(meta, time), TIME_BYTES);
  meta.putSync(TIME, time);
}

/** Throws `damaged`. With a wrong position, the log would skip entries or apply them twice. */
export function checkMetadata(meta: ReadableTable, dir: string): void {
  if (!isMetadataIntact(meta)) throw corrupt(dir, "the record of the last applied entry has a wrong checksum");
}

export function isMetadataIntact(meta: ReadableTable): boolean {
  const time = meta.getBinary(TIME);
  return time?.length === CHECKED_TIME_BYTES
    ? time.readUInt32BE(TIME_BYTES) === checksumOf(meta, time)
    : time?.length === (meta.getBinary(APPLIED) ? TIME_BYTES : undefined);
}

function checksumOf(meta: ReadableTable, time: Buffer): number {
  const rows = [APPLIED, PROGRESS, REPLACEMENT].flatMap((name) => meta.getBinary(name) ?? []);
  return crc32(Buffer.concat([...rows, time.subarray(0, TIME_BYTES)]));
}

function writePosition(meta: MetaTable, { position, restoreState: { live }, features, progress }: StoreMetadata): void {
  const { epoch, index } = position;
  const bytes = allocate(POSITION_BYTES);
  bytes.writeUIntBE(epoch, 0, 6);
  bytes.writeUIntBE(index, 6, 6);
  bytes[12] = Math.max(FORMATS_OF[features][live], progress ? PARTIAL_FORMATS[live] : 0);
  meta.putSync(APPLIED, bytes);
  if (progress) meta.putSync(PROGRESS, Buffer.from(JSON.stringify(progress)));
  else meta.removeSync(PROGRESS);
}

/** Undefined if the data is the state after a whole entry. */
export function readProgress(meta: ReadableTable): EntryProgress | undefined {
  const bytes = meta.getBinary(PROGRESS);
  return bytes && (JSON.parse(bytes.toString()) as EntryProgress);
}

export function readRestoreState(meta: ReadableTable): StagedRestoreState {
  const live = formatIn(meta) % 2 === 0 ? 0 : 1;
  const rest = meta.getBinary(REPLACEMENT);
  return { replaced: [], ...(rest && (JSON.parse(rest.toString()) as Partial<StagedRestoreState>)), live };
}

/** Does not write `live`, which `writePosition` stores. */
function writeRestoreState(meta: MetaTable, { staged, replaced }: StagedRestoreState): void {
  if (staged || replaced.length > 0) meta.putSync(REPLACEMENT, Buffer.from(JSON.stringify({ staged, replaced })));
  else meta.removeSync(REPLACEMENT);
}

export const readTime = (meta: ReadableTable): number => meta.getBinary(TIME)?.readUIntBE(0, TIME_BYTES) ?? 0;

export const isRestoring = (meta: ReadableTable): boolean => meta.getBinary(RESTORING) !== undefined;

export const markRestoring = (meta: MetaTable): void => meta.putSync(RESTORING, Buffer.from("1"));

export const unmarkRestoring = (meta: MetaTable): void => void meta.removeSync(RESTORING);
