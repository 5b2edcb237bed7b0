/**
 * Writes a dump that Redis 5 and later can load. Collections are written unpacked; Redis packs them itself when it
 * loads them.
 */
import { type Id, idBytes, msOf, numberOf } from "../store/collections/streams/ids.ts";
import { Crc64 } from "./crc64.ts";
import { listpackOf } from "./packed.ts";
import type { RdbKey, RdbLibrary, RdbValue, StreamGroupValue } from "./types.ts";

export const DUMP_VERSION = 9;
/** Function libraries. Only Redis 7.0 and later load dumps that contain them. */
const LIBRARY = 0xf5;
const EXPIRY_MS = 0xfc;
const SELECT = 0xfe;
const END = 0xff;
const CODES = { string: 0, list: 1, set: 2, hash: 4, zset: 5, stream: 15 } as const;
/** The most stream entries in one node. */
const NODE_ENTRIES = 100;
/** Output is gathered until it reaches this size. */
const CHUNK_BYTES = 64 * 1024;

export async function* dumpOf(items: AsyncIterable<RdbKey | RdbLibrary>): AsyncGenerator<Buffer> {
  const crc = new Crc64();
  let [parts, size]: [Buffer[], number] = [
    [Buffer.from(`REDIS${String(DUMP_VERSION).padStart(4, "0")}`), Buffer.of(SELECT, 0)],
    0,
  ];
  const flush = (): Buffer => {
    const chunk = Buffer.concat(parts);
    crc.add(chunk);
    [parts, size] = [[], 0];
    return chunk;
  };
  let database = 0;
  for await (const item of items) {
    if ("key" in item && item.database !== database) {
      database = item.database;
      parts.push(Buffer.of(SELECT, database));
    }
    for (const part of "library" in item ? libraryParts(item.library) : keyParts(item)) {
      parts.push(part);
      size += part.length;
      if (size > CHUNK_BYTES) yield flush();
    }
  }
  parts.push(Buffer.of(END));
  yield flush();
  yield crc.bytes;
}

export function* libraryParts(code: Buffer): Generator<Buffer> {
  yield Buffer.of(LIBRARY);
  yield* text(code);
}

function* keyParts({ key, expiresAt, value }: RdbKey): Generator<Buffer> {
  if (expiresAt !== undefined) {
    yield Buffer.of(EXPIRY_MS);
    yield long(BigInt(expiresAt));
  }
  yield Buffer.of(CODES[value.type]);
  yield* text(key);
  yield* valueParts(value);
}

/** The number of the value's type, then the value, as in DUMP. */
export function* typedValue(value: RdbValue): Generator<Buffer> {
  yield Buffer.of(CODES[value.type]);
  yield* valueParts(value);
}

function* valueParts(value: RdbValue): Generator<Buffer> {
  if (value.type === "string") yield* text(value.value);
  else if (value.type === "stream") yield* streamParts(value);
  else if (value.type === "list" || value.type === "set") {
    yield length(value.items.length);
    for (const item of value.items) yield* text(item);
  } else {
    yield length(value.pairs.length);
    for (const [name, other] of value.pairs) {
      yield* text(name);
      if (typeof other === "string") yield double(other);
      else yield* text(other);
    }
  }
}

function length(value: number | bigint): Buffer {
  if (value < 64) return Buffer.of(Number(value));
  if (value < 16_384) return Buffer.of(0x40 | (Number(value) >> 8), Number(value) & 255);
  const bytes = Buffer.alloc(value < 2 ** 32 ? 5 : 9);
  bytes[0] = value < 2 ** 32 ? 0x80 : 0x81;
  if (value < 2 ** 32) bytes.writeUInt32BE(Number(value), 1);
  else bytes.writeBigUInt64BE(BigInt(value), 1);
  return bytes;
}

function* text(bytes: Buffer): Generator<Buffer> {
  yield length(bytes.length);
  yield bytes;
}

function long(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(value);
  return bytes;
}

function double(score: string): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleLE(Number(score.replace("inf", "Infinity")));
  return bytes;
}

const halves = (id: Id): Buffer => Buffer.concat([length(msOf(id)), length(numberOf(id))]);

type StreamValue = Extract<RdbValue, { type: "stream" }>;

function* streamParts({ entries, lastId, groups }: StreamValue): Generator<Buffer> {
  yield length(Math.ceil(entries.length / NODE_ENTRIES));
  for (let at = 0; at < entries.length; at += NODE_ENTRIES) {
    const some = entries.slice(at, at + NODE_ENTRIES);
    const first = some[0]?.id ?? 0n;
    yield* text(idBytes(first));
    yield* text(nodeOf(first, some));
  }
  yield length(entries.length);
  yield halves(lastId);
  yield length(groups.length);
  for (const group of groups) yield* groupParts(group);
}

/**
 * Writes a node of stream entries. It begins with the number of entries, the number of removed ones, and the field
 * names that the entries share, which are none here. Each entry ends with the number of items that it consists of.
 */
function nodeOf(first: Id, entries: StreamValue["entries"]): Buffer {
  const items: (Buffer | number)[] = [entries.length, 0, 0, 0];
  for (const { id, fields } of entries) {
    const difference = [msOf(id) - msOf(first), numberOf(id) - numberOf(first)].map(Number);
    items.push(0, ...difference, fields.length / 2, ...fields, fields.length + 4);
  }
  return listpackOf(items);
}

function* groupParts({ name, lastId, pending, consumers }: StreamGroupValue): Generator<Buffer> {
  yield* text(name);
  yield halves(lastId);
  yield length(pending.length);
  for (const { id, deliveredAt, deliveries } of pending) {
    yield idBytes(id);
    yield long(BigInt(deliveredAt));
    yield length(deliveries);
  }
  yield length(consumers.length);
  for (const consumer of consumers) {
    const owned = pending.filter((entry) => entry.consumer.equals(consumer));
    yield* text(consumer);
    yield long(BigInt(Math.max(0, ...owned.map(({ deliveredAt }) => deliveredAt))));
    yield length(owned.length);
    for (const { id } of owned) yield idBytes(id);
  }
}
