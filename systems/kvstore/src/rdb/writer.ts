/** Writes RDB dumps for Redis and Valkey. Collections are written unpacked; the server packs them as it loads. */

import { allocate } from "../buffers.ts";
import { type Id, idBytes, msOf, sequenceOf } from "../store/collections/streams/ids.ts";
import type { StreamEntry } from "../store/collections/streams/stream.ts";
import { bytesOf } from "./commands.ts";
import { Crc64 } from "./crc64.ts";
import { dialectOf, OPCODE } from "./format.ts";
import { listpackOf } from "./packed.ts";
import type { HashField, RdbKey, RdbLibrary, RdbValue, StreamGroupValue } from "./types.ts";

/** The version of the dumps that each kind of server and its successors load. */
export const RDB_TARGETS = { redis5: 9, redis7: 10, "redis7.4": 12, valkey9: 80 } as const;
export type RdbTarget = keyof typeof RDB_TARGETS;

const OLDEST_VERSION = RDB_TARGETS.redis5;
/** A node of a stream ends when it has this many entries or bytes. */
const NODE_ENTRIES = 100;
const NODE_BYTES = 4096;
/** Output is buffered until it reaches this size. */
const CHUNK_BYTES = 64 * 1024;

/**
 * Encodes a dump. Function libraries (Redis 7.0) and field expiries (7.4) are written even for an older `target`, so
 * that it refuses the file instead of loading it without them.
 */
export async function* dumpOf(
  items: AsyncIterable<RdbKey | RdbLibrary>,
  target: RdbTarget = "redis5",
): AsyncGenerator<Buffer> {
  const version = RDB_TARGETS[target];
  const magic = dialectOf(version) === "valkey" ? "VALKEY" : "REDIS";
  const crc = new Crc64();
  let parts: Buffer[] = [Buffer.from(magic + String(version).padStart(9 - magic.length, "0")), selectDatabase(0)];
  let [size, database] = [0, 0];
  const flush = (): Buffer => {
    const chunk = Buffer.concat(parts);
    crc.add(chunk);
    [parts, size] = [[], 0];
    return chunk;
  };
  for await (const item of items) {
    if ("key" in item && item.database !== database) {
      database = item.database;
      parts.push(selectDatabase(database));
    }
    for (const part of "library" in item ? libraryParts(item.library) : keyParts(item, version)) {
      parts.push(part);
      size += part.length;
      if (size > CHUNK_BYTES) yield flush();
    }
  }
  parts.push(Buffer.of(OPCODE.end));
  yield flush();
  yield crc.bytes;
}

const selectDatabase = (database: number): Buffer => Buffer.of(OPCODE.select, database);

export function* libraryParts(code: Buffer): Generator<Buffer> {
  yield Buffer.of(OPCODE.function2);
  yield* stringParts(code);
}

function* keyParts({ key, expiresAt, value }: RdbKey, version: number): Generator<Buffer> {
  if (expiresAt !== undefined) yield* [Buffer.of(OPCODE.expiryMs), encodeTime(expiresAt)];
  const { code, parts } = encoded(value, version, streamWithCount);
  yield Buffer.of(code);
  yield* stringParts(key);
  yield* parts;
}

interface EncodedValue {
  /** The type byte. values.ts lists them all. */
  readonly code: number;
  /** The first version of dumps that has it. */
  readonly version: number;
  readonly parts: Iterable<Buffer>;
}

/** Encodes the number of items, then the items. `count` is that number, if it is known. */
export type WithCount = <T>(
  count: number | undefined,
  items: Iterable<T>,
  partsOf: (item: T) => Iterable<Buffer>,
) => Iterable<Buffer>;

/** Chooses the encoding for a dump of this version. */
export function encoded(value: RdbValue, version: number, withCount: WithCount): EncodedValue {
  switch (value.type) {
    case "string":
      return { code: 0, version: OLDEST_VERSION, parts: stringParts(value.value) };
    case "list":
    case "set":
      return {
        code: value.type === "list" ? 1 : 2,
        version: OLDEST_VERSION,
        parts: withCount(value.size, value.items, stringParts),
      };
    case "zset":
      return { code: 5, version: OLDEST_VERSION, parts: withCount(value.size, value.scored, scoredParts) };
    case "hash":
      return encodedHash(value, version, withCount);
    // Versions 10 (Redis 7.0) and 11 (Redis 7.2) each brought an encoding of streams with more fields.
    case "stream": {
      const [code, sinceVersion] = version >= 11 ? [21, 11] : version === 10 ? [19, 10] : [15, OLDEST_VERSION];
      return { code, version: sinceVersion, parts: streamParts(value, sinceVersion, withCount) };
    }
  }
}

/** Holds one item in memory at a time, so an unknown count takes a walk of its own. */
const streamWithCount: WithCount = function* (count, items, partsOf) {
  yield encodeLength(count ?? countOf(items));
  for (const item of items) for (const part of partsOf(item)) yield part;
};

function countOf(items: Iterable<unknown>): number {
  let count = 0;
  for (const _ of items) count++;
  return count;
}

function scoredParts({ name, score }: { readonly name: Buffer; readonly score: number }): readonly Buffer[] {
  const bytes = allocate(8);
  bytes.writeDoubleLE(score);
  return [encodeLength(name.length), name, bytes];
}

/** values.ts describes the two encodings for fields that expire. */
function encodedHash(
  { fields, size }: RdbValue & { type: "hash" },
  version: number,
  withCount: WithCount,
): EncodedValue {
  let [count, earliest] = [size ?? 0, Number.POSITIVE_INFINITY];
  if (size === undefined)
    for (const { expiresAt = earliest } of fields) [count, earliest] = [count + 1, Math.min(earliest, expiresAt)];
  const pair = ({ field, value }: HashField): readonly Buffer[] => [
    encodeLength(field.length),
    field,
    encodeLength(value.length),
    value,
  ];
  if (earliest === Number.POSITIVE_INFINITY)
    return { code: 4, version: OLDEST_VERSION, parts: withCount(count, fields, pair) };
  if (dialectOf(version) === "valkey")
    return {
      code: 22,
      version,
      parts: withCount(count, fields, (item) => [...pair(item), encodeTime(item.expiresAt ?? -1)]),
    };
  const parts = function* (): Generator<Buffer> {
    yield encodeTime(earliest);
    yield* withCount(count, fields, (item) => [
      encodeLength(item.expiresAt ? item.expiresAt - earliest + 1 : 0),
      ...pair(item),
    ]);
  };
  return { code: 24, version: RDB_TARGETS["redis7.4"], parts: parts() };
}

const SHORT_LENGTHS = Array.from({ length: 64 }, (_, length) => Buffer.of(length));

/** The top two bits of the first byte tell the form: 6 bits, 14 bits, or a number of 32 or 64 bits that follows. */
export function encodeLength(value: number | bigint): Buffer {
  if (value < 64) return SHORT_LENGTHS[Number(value)] as Buffer;
  if (value < 16_384) return Buffer.of(0x40 | (Number(value) >> 8), Number(value) & 255);
  const bytes = allocate(value < 2 ** 32 ? 5 : 9);
  bytes[0] = value < 2 ** 32 ? 0x80 : 0x81;
  if (value < 2 ** 32) bytes.writeUInt32BE(Number(value), 1);
  else bytes.writeBigUInt64BE(BigInt(value), 1);
  return bytes;
}

const stringParts = (bytes: Buffer): readonly Buffer[] => [encodeLength(bytes.length), bytes];

function encodeTime(ms: number): Buffer {
  const bytes = allocate(8);
  bytes.writeUInt32LE(ms >>> 0, 0);
  bytes.writeInt32LE(Math.floor(ms / 2 ** 32), 4);
  return bytes;
}

const encodeId = (id: Id): Buffer => Buffer.concat([encodeLength(msOf(id)), encodeLength(sequenceOf(id))]);

function* streamParts(stream: RdbValue & { type: "stream" }, version: number, withCount: WithCount): Generator<Buffer> {
  const { entries, size, lastId, oldest, maxDeletedId, added, groups } = stream;
  yield* withCount(undefined, { [Symbol.iterator]: () => nodesOf(entries) }, nodeParts);
  yield* [encodeLength(size), encodeId(lastId)];
  if (version >= 10) yield* [encodeId(oldest), encodeId(maxDeletedId), encodeLength(added)];
  yield* withCount(groups.length, groups, (group) => groupParts(group, version, withCount));
}

function* nodesOf(entries: Iterable<StreamEntry>): Generator<readonly StreamEntry[]> {
  let [node, sizeBytes]: [StreamEntry[], number] = [[], 0];
  for (const entry of entries) {
    sizeBytes += bytesOf(entry.fields);
    if (node.push(entry) < NODE_ENTRIES && sizeBytes < NODE_BYTES) continue;
    yield node;
    [node, sizeBytes] = [[], 0];
  }
  if (node.length > 0) yield node;
}

/**
 * A node begins with the number of entries, the number of removed ones, and the field names that the entries share,
 * which are none here. Each entry ends with the number of items that it consists of.
 */
function nodeParts(entries: readonly StreamEntry[]): readonly Buffer[] {
  const firstId = entries[0]?.id ?? 0n;
  const items: (Buffer | number | bigint)[] = [entries.length, 0, 0, 0];
  for (const { id, fields } of entries) {
    items.push(0, msOf(id) - msOf(firstId), sequenceOf(id) - sequenceOf(firstId), fields.length / 2);
    for (const field of fields) items.push(field);
    items.push(fields.length + 4);
  }
  return [...stringParts(idBytes(firstId)), ...stringParts(listpackOf(items))];
}

/** -1 as an unsigned 64-bit length, which Redis reads as "unknown". */
const MINUS_ONE = 2n ** 64n - 1n;

function* groupParts(group: StreamGroupValue, version: number, withCount: WithCount): Generator<Buffer> {
  const { name, lastId, entriesRead, pending, consumers } = group;
  yield* [...stringParts(name), encodeId(lastId)];
  if (version >= 10) yield encodeLength(entriesRead ?? MINUS_ONE);
  yield* withCount(undefined, pending, (entry) => [
    idBytes(entry.id),
    encodeTime(entry.deliveredAt),
    encodeLength(entry.deliveries),
  ]);
  yield* withCount(consumers.length, consumers, function* ({ name, seenAt, activeAt, owned }) {
    yield* [...stringParts(name), encodeTime(seenAt)];
    if (version >= 11) yield encodeTime(activeAt || -1);
    yield* withCount(undefined, owned, (id) => [idBytes(id)]);
  });
}
