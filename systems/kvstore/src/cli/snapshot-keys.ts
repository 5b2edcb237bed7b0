/** Reads the keys of each database from a snapshot, skipping flushed or deleted data that awaits cleanup. */

import type { Found } from "../rdb/content.ts";
import { spreadIdIn } from "../store/collections/head.ts";
import { ownerOf } from "../store/collections/spread.ts";
import { areaOf, keyIn } from "../store/databases/area-rows.ts";
import { FIRST_DIRECTORY, MAIN_AREA } from "../store/databases/directory.ts";
import type { Row } from "../store/keyspace.ts";
import { isMetadataKey } from "../store/metadata.ts";
import { decodeSnapshot } from "../store/snapshot.ts";

export async function* keysIn(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<Found> {
  let { areas } = FIRST_DIRECTORY;
  const owners = new Set<number | undefined>();
  const keysOf = function* (area: number, rows: readonly Row[]): Generator<Found> {
    const database = areas.indexOf(area);
    if (database < 0) return;
    for (const { stored } of rows) owners.add(spreadIdIn(stored));
    yield { database, rows };
  };
  for await (const part of decodeSnapshot(snapshot)) {
    if ("header" in part) {
      areas = part.header.areas ?? areas;
      yield part;
    } else if ("rows" in part) yield* keysOf(MAIN_AREA, part.rows);
    else if ("parts" in part) {
      for (const [area, rows] of byArea(part.parts)) yield* keysOf(area, rows);
      yield { parts: part.parts.filter(({ key }) => owners.has(ownerOf(key)) || isMetadataKey(key)) };
    }
  }
}

function byArea(parts: readonly Row[]): ReadonlyMap<number, readonly Row[]> {
  const found = new Map<number, Row[]>();
  for (const { key, stored } of parts) {
    const area = areaOf(key);
    if (area === undefined) continue;
    if (!found.has(area)) found.set(area, []);
    found.get(area)?.push({ key: keyIn(key), stored });
  }
  return found;
}
