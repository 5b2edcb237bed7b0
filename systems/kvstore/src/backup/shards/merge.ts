/**
 * Joins the snapshots of all shards into one, as a store without shards would have made it. So a backup has one format,
 * and goes into any number of shards.
 *
 * Each shard numbers its large collections from 1 (store/collections/parts.ts). They get new ids without gaps, in the
 * order of the shards and the old ids, so that their rows stay sorted.
 */
import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import type { SnapshotRows } from "../../rdb/content.ts";
import { collectionIdIn, withPartsId } from "../../store/collections/head.ts";
import { collectionIdOf, ID_BYTES, isSystemRow } from "../../store/collections/parts.ts";
import { uint48Bytes } from "../../store/encoding/bytes.ts";
import { storedValue } from "../../store/encoding/value.ts";
import { FORMAT_MARK_KEY, SPLIT_STRINGS_KEY } from "../../store/format-mark.ts";
import type { Row } from "../../store/keyspace.ts";
import { isVersionRow } from "../../store/metadata.ts";
import { encodeInPieces, type SnapshotHeader } from "../../store/snapshot.ts";
import type { BackupRows } from "../backup-file.ts";
import { keysIn } from "../snapshot-keys.ts";

const VERSION_BYTES = 8;

type FormatMarks = Pick<SnapshotHeader, "hasShardsFormat" | "hasSplitStrings">;

interface SnapshotSummary {
  /** The ids of the large collections, in order. */
  readonly ids: readonly number[];
  /** Users, function libraries and loaded scripts. */
  readonly metadata: readonly Row[];
}

export interface ShardCopy extends SnapshotSummary {
  readonly file: string;
  readonly header: SnapshotHeader;
}

/** Reads a snapshot to its end. */
export async function summarizeSnapshot(content: AsyncIterable<SnapshotRows>): Promise<SnapshotSummary> {
  const ids: number[] = [];
  const metadata: Row[] = [];
  for await (const part of content) {
    if ("parts" in part) for (const row of part.parts) if (isSystemRow(row.key)) metadata.push(row);
    if ("rows" in part) ids.push(...part.rows.flatMap(({ stored }) => collectionIdIn(stored) ?? []));
  }
  return { ids: ids.sort((a, b) => a - b), metadata };
}

/** The header has the position of the first shard, and the time of the newest entry of any. Give `slots` if some are missing. */
export function mergeCopies(copies: readonly ShardCopy[], slots?: SnapshotHeader["slots"]): AsyncGenerator<Buffer> {
  const headers = copies.map(({ header }) => header);
  const { epoch, index } = headers[0] as SnapshotHeader;
  const timeMs = Math.max(...headers.map((header) => header.timeMs));
  const hasShardsFormat = headers.some((header) => header.hasShardsFormat);
  const hasSplitStrings = headers.some((header) => header.hasSplitStrings);
  const header = { epoch, index, timeMs, hasShardsFormat, hasSplitStrings, slots };
  return encodeInPieces(header, mergedContent(copies, header));
}

async function* mergedContent(copies: readonly ShardCopy[], marks: FormatMarks): AsyncGenerator<BackupRows> {
  let lastId = 0;
  const renumbered = copies.map(({ file, ids }) => ({ file, newIds: new Map(ids.map((id) => [id, ++lastId])) }));
  for await (const rows of inKeyOrder(renumbered.map(({ file, newIds }) => rowsIn(file, newIds)))) yield { rows };
  yield { parts: [...systemRows(lastId, marks), ...mergedMetadata(copies)].sort(byKey) };
  for (const { file, newIds } of renumbered)
    for await (const part of keysIn(createReadStream(file)))
      if ("parts" in part)
        yield { parts: part.parts.flatMap((row) => withCollectionId(newIds.get(collectionIdOf(row.key)), row)) };
}

/** The store's bookkeeping rows, which `keysIn` leaves out: the last collection id (key 0), and the format marks. */
export function systemRows(lastId: number, marks: FormatMarks): readonly Row[] {
  return [
    ...(lastId > 0 ? [{ key: Buffer.alloc(ID_BYTES + 1), stored: storedValue(uint48Bytes(lastId)) }] : []),
    ...(marks.hasShardsFormat ? [{ key: FORMAT_MARK_KEY, stored: storedValue(Buffer.alloc(0)) }] : []),
    ...(marks.hasSplitStrings ? [{ key: SPLIT_STRINGS_KEY, stored: storedValue(Buffer.alloc(0)) }] : []),
  ];
}

/** If shards have a user, library or script of the same name, the lowest shard wins. The version tokens are new. */
function mergedMetadata(copies: readonly ShardCopy[]): readonly Row[] {
  const metadata = copies.toReversed().flatMap((copy) => copy.metadata);
  const byName = new Map(metadata.map((row) => [row.key.toString("latin1"), row]));
  return [...byName.values()].map((row) =>
    isVersionRow(row.key) ? { key: row.key, stored: storedValue(randomBytes(VERSION_BYTES)) } : row,
  );
}

async function* rowsIn(file: string, newIds: ReadonlyMap<number, number>): AsyncGenerator<readonly Row[]> {
  for await (const part of keysIn(createReadStream(file)))
    if ("rows" in part && part.rows.length > 0)
      yield part.rows.map(({ key, stored }) => {
        const id = newIds.get(collectionIdIn(stored) ?? 0);
        return { key, stored: id === undefined ? stored : withPartsId(stored, id) };
      });
}

function withCollectionId(id: number | undefined, { key, stored }: Row): readonly Row[] {
  if (id === undefined) return [];
  const newKey = Buffer.from(key);
  newKey.writeUIntBE(id, 0, ID_BYTES);
  return [{ key: newKey, stored }];
}

const byKey = (a: Row, b: Row): number => Buffer.compare(a.key, b.key);

/** A k-way merge of sorted batches. Each round yields the rows up to the smallest of the batches' last keys. */
async function* inKeyOrder(sources: readonly AsyncGenerator<readonly Row[]>[]): AsyncGenerator<readonly Row[]> {
  let cursors = sources.map((source) => ({ source, rows: [] as Row[] }));
  try {
    for (;;) {
      for (const cursor of cursors)
        if (cursor.rows.length === 0) cursor.rows = [...((await cursor.source.next()).value ?? [])];
      cursors = cursors.filter(({ rows }) => rows.length > 0);
      const [smallestLastRow] = cursors.map(({ rows }) => rows.at(-1) as Row).sort(byKey);
      if (!smallestLastRow) return;
      const ready = cursors.flatMap(({ rows }) =>
        rows.splice(0, rows.findLastIndex((row) => byKey(row, smallestLastRow) <= 0) + 1),
      );
      yield ready.sort(byKey);
    }
  } finally {
    for (const source of sources) await source.return(undefined);
  }
}
