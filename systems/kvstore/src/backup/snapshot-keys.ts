/**
 * Reads the keys of each database from a snapshot, skipping flushed or deleted data that awaits cleanup. A snapshot's
 * `rows` are the keys of physical database 0. Its `parts` hold the keys of the others, the elements of large
 * collections, and metadata. The header maps Redis' database numbers to physical ones (store/databases/directory.ts).
 */

import type { SnapshotRows } from "../rdb/content.ts";
import { collectionIdIn } from "../store/collections/head.ts";
import { collectionIdOf } from "../store/collections/parts.ts";
import { FIRST_DIRECTORY, MAIN_DB } from "../store/databases/directory.ts";
import { keyIn, physicalDbOf } from "../store/databases/physical-db-rows.ts";
import type { Row } from "../store/keyspace.ts";
import { isMetadataKey } from "../store/metadata.ts";
import { decodeSnapshot, type SnapshotPart } from "../store/snapshot.ts";

export async function* keysIn(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<SnapshotRows> {
  const keysOf = keysFilter();
  for await (const part of decodeSnapshot(snapshot)) yield* keysOf(part);
}

/** Like `keysIn`, for the frames of one snapshot in turn. */
export function keysFilter(): (part: SnapshotPart) => Generator<SnapshotRows> {
  let { areas: physicalDbs } = FIRST_DIRECTORY;
  const owners = new Set<number | undefined>();
  const keysOf = function* (physicalDb: number, rows: readonly Row[]): Generator<SnapshotRows> {
    const database = physicalDbs.indexOf(physicalDb);
    if (database < 0) return;
    for (const { stored } of rows) owners.add(collectionIdIn(stored));
    yield { database, rows };
  };
  return function* (part) {
    if ("header" in part) {
      physicalDbs = part.header.areas ?? physicalDbs;
      yield part;
    } else if ("rows" in part) yield* keysOf(MAIN_DB, part.rows);
    else if ("parts" in part) {
      for (const [physicalDb, rows] of byPhysicalDb(part.parts)) yield* keysOf(physicalDb, rows);
      yield { parts: part.parts.filter(({ key }) => owners.has(collectionIdOf(key)) || isMetadataKey(key)) };
    }
  };
}

function byPhysicalDb(parts: readonly Row[]): ReadonlyMap<number, readonly Row[]> {
  const found = new Map<number, Row[]>();
  for (const { key, stored } of parts) {
    const physicalDb = physicalDbOf(key);
    if (physicalDb === undefined) continue;
    if (!found.has(physicalDb)) found.set(physicalDb, []);
    found.get(physicalDb)?.push({ key: keyIn(key), stored });
  }
  return found;
}
