/**
 * The store's own metadata in LMDB: the last applied entry and its time, which of the two table sets (lmdb-file.ts) is
 * live, and whether a snapshot is being installed.
 */

import type { Position } from "@coracle/lease-log";
import { allocate } from "../buffers.ts";
import type { EntryProgress } from "./applier.ts";
import { corrupt } from "./datafile.ts";
import type { LmdbFile, ReadableTable, TableSet } from "./lmdb-file.ts";
import type { StagedRestoreState } from "./restore-state.ts";

type MetaTable = LmdbFile["meta"];

const APPLIED = Buffer.from("applied");
const TIME = Buffer.from("time");
const RESTORING = Buffer.from("restoring");
const PROGRESS = Buffer.from("progress");
const REPLACEMENT = Buffer.from("replacement");

/**
 * The format of the rows, with one number for each table set that may be live. It is stored with the position, so all
 * data has it. Each feature has its own pair, so that older versions refuse data that they would misread: collections,
 * a half-applied log entry (applier.ts), databases other than 0, and shards or field TTLs (format-mark.ts).
 */
const FORMATS = [2, 3] as const;
const COLLECTION_FORMATS = [4, 5] as const;
const PARTIAL_FORMATS = [6, 7] as const;
const DATABASE_FORMATS = [8, 9] as const;
const SHARDS_FORMATS = [10, 11] as const;
const READABLE: readonly number[] = [
  FORMATS,
  COLLECTION_FORMATS,
  PARTIAL_FORMATS,
  DATABASE_FORMATS,
  SHARDS_FORMATS,
].flat();
const POSITION_BYTES = 13;

/** Throws `damaged` when the data was written in another format. */
export function readPosition(meta: ReadableTable, dir: string): Position {
  const bytes = meta.getBinary(APPLIED);
  if (!bytes) return { epoch: 0, index: 0 };
  if (bytes.length !== POSITION_BYTES || !READABLE.includes(bytes[12] as number))
    throw corrupt(dir, `it was written by another version of kvstore (this one reads formats ${READABLE.join(", ")})`);
  return { epoch: bytes.readUIntBE(0, 6), index: bytes.readUIntBE(6, 6) };
}

/** Whether there has been a collection since the data was last empty. */
export const readHasCollections = (meta: ReadableTable): boolean => formatIn(meta) >= COLLECTION_FORMATS[0];

const formatIn = (meta: ReadableTable): number => meta.getBinary(APPLIED)?.[12] ?? FORMATS[0];

/** What the data may have beside strings in database 0. Each includes those before it. */
export type FormatFeatures = "none" | "collections" | "databases" | "shards";

const FORMATS_OF = {
  none: FORMATS,
  collections: COLLECTION_FORMATS,
  databases: DATABASE_FORMATS,
  shards: SHARDS_FORMATS,
};

/** `progress` is given if the data has a part of the entry after the position too. */
export function writePosition(
  meta: MetaTable,
  { epoch, index }: Position,
  live: TableSet,
  features: FormatFeatures,
  progress?: EntryProgress,
): void {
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
export function writeRestoreState(meta: MetaTable, { staged, replaced }: StagedRestoreState): void {
  if (staged || replaced.length > 0) meta.putSync(REPLACEMENT, Buffer.from(JSON.stringify({ staged, replaced })));
  else meta.removeSync(REPLACEMENT);
}

export const readTime = (meta: ReadableTable): number => meta.getBinary(TIME)?.readUIntBE(0, 6) ?? 0;

export function writeTime(meta: MetaTable, timeMs: number): void {
  const bytes = allocate(6);
  bytes.writeUIntBE(timeMs, 0, 6);
  meta.putSync(TIME, bytes);
}

export const isRestoring = (meta: ReadableTable): boolean => meta.getBinary(RESTORING) !== undefined;

export const markRestoring = (meta: MetaTable): void => meta.putSync(RESTORING, Buffer.from("1"));

export const unmarkRestoring = (meta: MetaTable): void => void meta.removeSync(RESTORING);
