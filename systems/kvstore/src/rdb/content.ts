/**
 * Turns a snapshot's rows into whole values, for export to RDB. Small values are one row each. A large
 * one is a "head" row under its key, and "parts" with its elements, which come after all keys.
 */
import { readHash } from "../store/collections/hash-reader.ts";
import { collectionIdIn, headIn, typeOf } from "../store/collections/head.ts";
import { readList } from "../store/collections/list.ts";
import { readMembers } from "../store/collections/members.ts";
import { collectionIdOf } from "../store/collections/parts.ts";
import { readSortedSet, scoredIn } from "../store/collections/sorted.ts";
import { GroupsReader } from "../store/collections/streams/groups.ts";
import { readStream, type StreamReader } from "../store/collections/streams/stream.ts";
import { stringIn } from "../store/collections/strings.ts";
import { expiryIn } from "../store/encoding/value.ts";
import type { ReadableKeyspace, ReadablePartsTable, Row } from "../store/keyspace.ts";
import { libraryIn } from "../store/metadata.ts";
import { exemptFromMemoryLimit } from "../store/meter.ts";
import type { SnapshotHeader } from "../store/snapshot.ts";
import { Spool } from "./spool.ts";
import type { RdbKey, RdbLibrary, RdbValue } from "./types.ts";

/** Some keys of one database, or some parts of collections and metadata. A key comes before its parts. */
export type SnapshotRows =
  | { readonly header: SnapshotHeader }
  | { readonly database: number; readonly rows: readonly Row[] }
  | { readonly parts: readonly Row[] };

type Head = readonly [database: number, row: Row];

/**
 * Yields keys and function libraries. A value is valid until the next item is asked for. `spoolPath` is for a temporary
 * file, which grows to the size of the largest collection.
 */
export async function* itemsIn(
  content: AsyncIterable<SnapshotRows>,
  spoolPath: string,
): AsyncGenerator<RdbKey | RdbLibrary> {
  const largeHeads = new Map<number, Head>();
  const emptySpool = new Spool(spoolPath);
  let [collectionId, spool] = [0, emptySpool];
  const finish = function* (): Generator<RdbKey> {
    const head = largeHeads.get(collectionId);
    largeHeads.delete(collectionId);
    if (head) yield keyOf(head, spool);
    spool[Symbol.dispose]();
  };
  try {
    for await (const chunk of content) {
      if ("rows" in chunk) yield* smallKeys(chunk, largeHeads, emptySpool);
      for (const part of "parts" in chunk ? chunk.parts : []) {
        const library = libraryIn(part);
        if (library) yield { library };
        if (collectionIdOf(part.key) !== collectionId) {
          yield* finish();
          [collectionId, spool] = [collectionIdOf(part.key), new Spool(spoolPath)];
        }
        if (largeHeads.has(collectionId)) spool.add(part);
      }
    }
    yield* finish();
    // An empty stream has no parts.
    for (const head of largeHeads.values()) yield keyOf(head, emptySpool);
  } finally {
    spool[Symbol.dispose]();
  }
}

/** Yields the keys that fit in one row. Adds the others to `largeHeads`, by their collection id. */
function* smallKeys(
  { database, rows }: Extract<SnapshotRows, { database: number }>,
  largeHeads: Map<number, Head>,
  parts: ReadablePartsTable,
): Generator<RdbKey> {
  for (const row of rows) {
    const id = collectionIdIn(row.stored);
    if (id === undefined) yield keyOf([database, row], parts);
    // A view would keep the whole chunk of the snapshot in memory.
    else largeHeads.set(id, [database, { key: Buffer.from(row.key), stored: Buffer.from(row.stored) }]);
  }
}

function keyOf([database, { key, stored }]: Head, parts: ReadablePartsTable): RdbKey {
  const space: ReadableKeyspace = { timeMs: 0, now: 0, size: 1, get: () => stored, range: () => [], parts };
  return { database, key, expiresAt: expiryIn(stored), value: valueFor(space, key, stored) };
}

/** An iterable that calls `walk` again for each iteration, so the elements are never all in memory. */
const lazily = <T, U = T>(walk: () => Iterable<T>, convert = (item: T) => item as unknown as U): Iterable<U> => ({
  *[Symbol.iterator]() {
    for (const item of exemptFromMemoryLimit(walk())) yield convert(item);
  },
});

/** The value of a key, for as long as `space` stays the same. `stored` is its row. */
export function valueFor(space: ReadableKeyspace, key: Buffer, stored: Buffer): RdbValue {
  const type = typeOf(stored);
  switch (type) {
    case "string":
      return { type, value: stringIn(space.parts, stored) };
    case "list": {
      const list = readList(space, key);
      return { type, size: list.size, items: lazily(() => list.from(0)) };
    }
    case "set": {
      const set = readMembers(space, key, type);
      return {
        type,
        size: set.size,
        items: lazily(
          () => set.all(),
          ([name]) => name,
        ),
      };
    }
    case "hash": {
      const hash = readHash(space, key);
      const fields = lazily(
        () => hash.all(),
        ([field, value]) => ({ field, value, expiresAt: hash.expiryOf(field) }),
      );
      return { type, fields, size: headIn(stored, type)?.fieldTimes ? undefined : hash.size };
    }
    case "zset": {
      const sorted = readSortedSet(space, key);
      return { type, size: sorted.size, scored: lazily(() => sorted.from(0), scoredIn) };
    }
    case "stream":
      return streamOf(readStream(space, key) as StreamReader);
  }
}

function streamOf(stream: StreamReader): RdbValue {
  const reader = new GroupsReader(stream.parts);
  const groups = reader.all().map(({ name, lastId, read }) => ({
    name,
    lastId,
    entriesRead: read,
    pending: lazily(() => reader.pending(name)),
    consumers: reader
      .consumers(name)
      .map((consumer) => ({ ...consumer, owned: lazily(() => reader.owned(name, consumer.name)) })),
  }));
  const { size, oldest, meta } = stream;
  return { type: "stream", size, oldest, entries: lazily(() => stream.range()), ...meta, groups };
}
