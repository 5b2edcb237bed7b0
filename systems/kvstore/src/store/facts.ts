/**
 * The store's own metadata in LMDB: the last applied entry and its time, which of the two sets of tables ("banks", see
 * tree.ts) is live, and whether a snapshot is being installed.
 */
import type { Position } from "@coracle/lease-log";
import type { Progress } from "./applier.ts";
import { corrupt } from "./datafile.ts";
import type { StagedRestoreState } from "./restore-state.ts";
import type { Bank, ReadableTable, Tree } from "./tree.ts";

type Facts = Tree["facts"];

const APPLIED = Buffer.from("applied");
const TIME = Buffer.from("time");
const RESTORING = Buffer.from("restoring");
const PROGRESS = Buffer.from("progress");
const REPLACEMENT = Buffer.from("replacement");

/**
 * The format of the rows, with one number for each bank that may be live. It is stored with the position, so all data
 * has it. Programs that only know the first bank refuse data whose second bank is live. Programs that only know
 * strings refuse data with collections. Programs that only know whole entries refuse data with a part of one, and those
 * that only know database 0 refuse data with others. The last pair is for data with the mark of format-mark.ts.
 */
const FORMATS = [2, 3] as const;
const COLLECTION_FORMATS = [4, 5] as const;
const PARTIAL_FORMATS = [6, 7] as const;
const DATABASE_FORMATS = [8, 9] as const;
const SHARDS_FORMATS = [10, 11] as const;
const KNOWN: readonly number[] = [
  FORMATS,
  COLLECTION_FORMATS,
  PARTIAL_FORMATS,
  DATABASE_FORMATS,
  SHARDS_FORMATS,
].flat();
const POSITION_BYTES = 13;

/** Throws `damaged` when the data was written in another format. */
export function readPosition(facts: ReadableTable, dir: string): Position {
  const bytes = facts.getBinary(APPLIED);
  if (!bytes) return { epoch: 0, index: 0 };
  if (bytes.length !== POSITION_BYTES || !KNOWN.includes(bytes[12] as number))
    throw corrupt(dir, `it was written by another version of kvstore (this one reads formats ${KNOWN.join(", ")})`);
  return { epoch: bytes.readUIntBE(0, 6), index: bytes.readUIntBE(6, 6) };
}

/** Whether there has been a collection since the data was last empty. */
export const readHasCollections = (facts: ReadableTable): boolean => formatIn(facts) >= COLLECTION_FORMATS[0];

const formatIn = (facts: ReadableTable): number => facts.getBinary(APPLIED)?.[12] ?? FORMATS[0];

/** What the data may have beside strings in database 0. Each includes those before it. */
export type Features = "none" | "collections" | "databases" | "shards";

const FORMATS_OF = {
  none: FORMATS,
  collections: COLLECTION_FORMATS,
  databases: DATABASE_FORMATS,
  shards: SHARDS_FORMATS,
};

/** `progress` is given if the data has a part of the entry after the position too. */
export function writePosition(
  facts: Facts,
  { epoch, index }: Position,
  live: Bank,
  features: Features,
  progress?: Progress,
): void {
  const bytes = Buffer.allocUnsafe(POSITION_BYTES);
  bytes.writeUIntBE(epoch, 0, 6);
  bytes.writeUIntBE(index, 6, 6);
  bytes[12] = Math.max(FORMATS_OF[features][live], progress ? PARTIAL_FORMATS[live] : 0);
  facts.putSync(APPLIED, bytes);
  if (progress) facts.putSync(PROGRESS, Buffer.from(JSON.stringify(progress)));
  else facts.removeSync(PROGRESS);
}

/** Undefined if the data is the state after a whole entry. */
export function readProgress(facts: ReadableTable): Progress | undefined {
  const bytes = facts.getBinary(PROGRESS);
  return bytes && (JSON.parse(bytes.toString()) as Progress);
}

export function readRestoreState(facts: ReadableTable): StagedRestoreState {
  const live = formatIn(facts) % 2 === 0 ? 0 : 1;
  const rest = facts.getBinary(REPLACEMENT);
  return { replaced: [], ...(rest && (JSON.parse(rest.toString()) as Partial<StagedRestoreState>)), live };
}

/** Does not write `live`, which `writePosition` stores. */
export function writeRestoreState(facts: Facts, { staged, replaced }: StagedRestoreState): void {
  if (staged || replaced.length > 0) facts.putSync(REPLACEMENT, Buffer.from(JSON.stringify({ staged, replaced })));
  else facts.removeSync(REPLACEMENT);
}

export const readTime = (facts: ReadableTable): number => facts.getBinary(TIME)?.readUIntBE(0, 6) ?? 0;

export function writeTime(facts: Facts, timeMs: number): void {
  const bytes = Buffer.allocUnsafe(6);
  bytes.writeUIntBE(timeMs, 0, 6);
  facts.putSync(TIME, bytes);
}

export const isRestoring = (facts: ReadableTable): boolean => facts.getBinary(RESTORING) !== undefined;

export const markRestoring = (facts: Facts): void => facts.putSync(RESTORING, Buffer.from("1"));

export const unmarkRestoring = (facts: Facts): void => void facts.removeSync(RESTORING);
