/**
 * Reads the keys of a snapshot as values: first strings and small collections, as they arrive, then the large
 * collections, whose parts come last.
 */
import type { Found } from "../cli/snapshot-keys.ts";
import { spanOf } from "../store/bytes.ts";
import { spreadIdIn, typeOf } from "../store/collections/head.ts";
import { readList } from "../store/collections/list.ts";
import { readMembers } from "../store/collections/members.ts";
import { formatScore } from "../store/collections/scores.ts";
import { readSorted, scoredIn } from "../store/collections/sorted.ts";
import { ownerOf } from "../store/collections/spread.ts";
import { GroupsReader } from "../store/collections/streams/groups.ts";
import { readStream, type StreamReader } from "../store/collections/streams/stream.ts";
import type { RangeQuery, ReadableKeyspace, ReadableParts, Row } from "../store/keyspace.ts";
import { libraryIn } from "../store/notes.ts";
import { expiryIn, valueIn } from "../store/value.ts";
import type { RdbKey, RdbLibrary, RdbValue } from "./types.ts";

/**
 * Yields keys and function libraries. Parts are sorted by their collection, so only one large collection is in memory
 * at a time.
 */
export async function* itemsIn(content: AsyncIterable<Found>): AsyncGenerator<RdbKey | RdbLibrary> {
  const large = new Map<number, readonly [database: number, row: Row]>();
  let parts: Row[] = [];
  const finish = function* (): Generator<RdbKey> {
    const owner = parts[0] && large.get(ownerOf(parts[0].key));
    if (owner) yield keyOf(...owner, parts);
    parts = [];
  };
  for await (const some of content) {
    if ("rows" in some) {
      for (const row of some.rows) {
        const id = spreadIdIn(row.stored);
        if (id === undefined) yield keyOf(some.database, row, []);
        else large.set(id, [some.database, row]);
      }
      continue;
    }
    for (const part of "parts" in some ? some.parts : []) {
      const library = libraryIn(part);
      if (library) yield { library };
      if (parts[0] && ownerOf(parts[0].key) !== ownerOf(part.key)) yield* finish();
      parts.push(part);
    }
  }
  yield* finish();
}

function keyOf(database: number, { key, stored }: Row, parts: readonly Row[]): RdbKey {
  const space: ReadableKeyspace = { now: 0, size: 1, get: () => stored, range: () => [], parts: partsOf(parts) };
  return { database, key, expiresAt: expiryIn(stored), value: valueFor(space, key, stored) };
}

function partsOf(rows: readonly Row[]): ReadableParts {
  const byKey = new Map(rows.map(({ key, stored }) => [key.toString("latin1"), stored]));
  const value = (key: Uint8Array): Buffer | undefined => {
    const stored = byKey.get((key as Buffer).toString("latin1"));
    return stored && valueIn(stored);
  };
  return {
    value,
    find: (key) => {
      const found = value(key);
      return found && spanOf(found);
    },
    range: (query) => within(rows, query),
  };
}

/** `rows` must be sorted. */
function* within(
  rows: readonly Row[],
  { start, afterStart, end, includeEnd = true, limit, isReverse }: RangeQuery,
): Generator<Row> {
  let left = limit ?? Number.POSITIVE_INFINITY;
  const first = start ? lowerBound(rows, start) : 0;
  for (
    let i = isReverse ? rows.length - 1 : first;
    left > 0 && i >= first && i < rows.length;
    i += isReverse ? -1 : 1
  ) {
    const row = rows[i] as Row;
    const [fromStart, toEnd] = [start ? Buffer.compare(row.key, start) : 1, end ? Buffer.compare(row.key, end) : -1];
    const isBehind = includeEnd ? toEnd > 0 : toEnd >= 0;
    if (isBehind && !isReverse) return;
    if (isBehind || (afterStart && fromStart === 0)) continue;
    yield row;
    left--;
  }
}

function lowerBound(rows: readonly Row[], key: Uint8Array): number {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (Buffer.compare(rows[middle]?.key as Buffer, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The value of a key. `stored` is its row. */
export function valueFor(space: ReadableKeyspace, key: Buffer, stored: Buffer): RdbValue {
  const type = typeOf(stored);
  switch (type) {
    case "string":
      return { type, value: valueIn(stored) };
    case "list":
      return { type, items: [...readList(space, key).from(0)] };
    case "set":
      return { type, items: [...readMembers(space, key, type).all()].map(([name]) => name) };
    case "hash":
      return { type, pairs: [...readMembers(space, key, type).all()] };
    case "zset": {
      const scored = [...readSorted(space, key).from(0)].map(scoredIn);
      return { type, pairs: scored.map(({ name, score }) => [name, formatScore(score)]) };
    }
    case "stream":
      return streamIn(space, key);
  }
}

function streamIn(space: ReadableKeyspace, key: Buffer): RdbValue {
  const stream = readStream(space, key) as StreamReader;
  const reader = new GroupsReader(stream.spread);
  const groups = reader.all().map(({ name, lastId, read }) => ({
    name,
    lastId,
    entriesRead: read,
    pending: [...reader.pending(name)],
    consumers: reader.consumers(name).map((consumer) => consumer.name),
  }));
  return { type: "stream", entries: [...stream.range()], ...stream.facts, groups };
}
