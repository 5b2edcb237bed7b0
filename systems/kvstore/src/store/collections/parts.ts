/**
 * Stores a large collection in many rows ("parts"), in an LMDB table separate from that of the keys. Each part belongs
 * to a table of its collection, such as members by name or members by score.
 *
 *     id of the collection (48 bit) | table (8 bit) | key
 *
 * No collection has id 0. That id's rows hold the last assigned id, and the ids of deleted ("disposed") collections,
 * whose parts `reapDisposed` garbage-collects in batches.
 */

import { Buffer } from "node:buffer";
import { allocate, copyInto, copyOf, EMPTY, tailOf } from "../../buffers.ts";
import { INCONSISTENT_COLLECTION } from "../../errors.ts";
import { type Span, setUint48, uint48At, uint48Bytes } from "../encoding/bytes.ts";
import { NO_EXPIRY_TAG, valueIn } from "../encoding/value.ts";
import type { PartsTable, RangeQuery, ReadablePartsTable, Row } from "../keyspace.ts";
import { exemptFromMemoryLimit, OBJECT_BYTES } from "../meter.ts";

export const ID_BYTES = 6;
/** The bytes before the key of a part in its table. */
export const PREFIX_BYTES = ID_BYTES + 1;

/** The tables of id 0. */
const LAST_ID = 0;
const DISPOSED = 1;

export interface Part {
  readonly key: Buffer;
  readonly value: Buffer;
}

export const partValueIn = ({ stored }: Row): Buffer =>
  stored[0] === NO_EXPIRY_TAG ? tailOf(stored, 1) : valueIn(stored);

export class PartsReader {
  readonly id: number;
  readonly #parts: ReadablePartsTable;

  constructor(parts: ReadablePartsTable, id: number) {
    this.#parts = parts;
    this.id = id;
  }

  /** A numeric key is encoded in 48 bits. */
  get(table: number, key: Uint8Array | number): Buffer | undefined {
    return this.#parts.value(partKey(this.id, table, key));
  }

  /** Like `get`, but returns a span, which is cheaper than a view. */
  find(table: number, key: Uint8Array | number): Span | undefined {
    return this.#parts.find(partKey(this.id, table, key));
  }

  /**
   * Throws for a part that must exist, but was not found. A search that a damaged row's key has misled ends beside that
   * row. So both neighbours are read first, which throws `damaged` if their checksum is wrong.
   */
  throwMissing(table: number, id: number): never {
    const key = partKey(this.id, table, uint48Bytes(id));
    for (const side of [{ start: key }, { end: key, isReverse: true }])
      Array.from(this.#parts.range({ ...side, limit: 1 }));
    throw INCONSISTENT_COLLECTION;
  }

  /** Reads by a key that `keyFor` made. */
  getBy(partKey: Buffer): Buffer | undefined {
    return this.#parts.value(partKey);
  }

  /** The full key of a part. The caller must fill in its last `length` bytes. */
  keyFor(table: number, length: number): Buffer {
    const key = allocate(PREFIX_BYTES + length);
    setUint48(key, this.id, 0);
    key[ID_BYTES] = table;
    return key;
  }

  /** Up to `limit` full keys, as `keyFor` makes them, from `start` (inclusive) to `end` (exclusive). */
  keysBetween(table: number, start: Uint8Array, end: Uint8Array | undefined, limit: number): Buffer[] {
    const keys: Buffer[] = [];
    for (const { key } of this.rows(table, { start, end, includeEnd: false, keysOnly: true, limit })) keys.push(key);
    return keys;
  }

  /** The parts in byte order of their keys, or in reverse. Finish the walk before you change anything. */
  *range(table: number, query?: RangeQuery): Generator<Part> {
    for (const row of this.rows(table, query)) yield { key: tailOf(row.key, PREFIX_BYTES), value: partValueIn(row) };
  }

  /** Like `range`, but each key still begins with `PREFIX_BYTES`, and `partValueIn` gives the value. */
  rows(table: number, query: RangeQuery = {}): Iterable<Row> {
    const { start = EMPTY, end, includeEnd = true, afterStart, limit, isReverse, keysOnly, isOnlyCompared } = query;
    const last = end ? partKey(this.id, table, end) : partKey(this.id, table + 1, EMPTY);
    return this.#parts.range({
      start: partKey(this.id, table, start),
      afterStart,
      end: last,
      includeEnd: end !== undefined && includeEnd,
      limit,
      isReverse,
      keysOnly,
      isOnlyCompared,
      isInOneGroup: true,
    });
  }
}

export class CollectionParts extends PartsReader {
  readonly #parts: PartsTable;

  constructor(parts: PartsTable, id: number) {
    super(parts, id);
    this.#parts = parts;
  }

  put(table: number, key: Uint8Array | number, value: Uint8Array = EMPTY): void {
    this.allocate(table, key, value.length).set(value);
  }

  /** Returns the buffer for a value of `length` bytes. Fill it at once. */
  allocate(table: number, key: Uint8Array | number, length: number): Buffer {
    return this.#parts.allocate(partKey(this.id, table, key), length);
  }

  /** Like `allocate`, with a key that `keyFor` made. */
  allocateBy(partKey: Buffer, length: number): Buffer {
    return this.#parts.allocate(partKey, length);
  }

  /** Removes by a key that `keyFor` made. */
  removeBy(partKey: Buffer): void {
    this.#parts.remove(partKey);
  }

  /** Where the value is, for changes in place. Do not use views of it that you read earlier. */
  findWritable(table: number, key: Uint8Array | number): Span | undefined {
    return this.#parts.findWritable(partKey(this.id, table, key));
  }

  /** Changes a value as `PartsTable.splice` does. */
  splice(table: number, key: Uint8Array | number, from: number, to: number, length: number): Span {
    return this.#parts.splice(partKey(this.id, table, key), from, to, length);
  }

  remove(table: number, key: Uint8Array | number): void {
    this.#parts.remove(partKey(this.id, table, key));
  }
}

export function newCollection(parts: PartsTable): CollectionParts {
  const id = nextId(parts);
  new CollectionParts(parts, 0).put(LAST_ID, EMPTY, uint48Bytes(id));
  return new CollectionParts(parts, id);
}

export function lastCollectionId(parts: ReadablePartsTable): number {
  const last = new PartsReader(parts, 0).get(LAST_ID, EMPTY);
  return last ? uint48At(last, 0) : 0;
}

const nextId = (parts: PartsTable): number => lastCollectionId(parts) + 1;

/** The lowest id from this one on that has parts. */
export function firstCollectionFrom(parts: ReadablePartsTable, id: number): number | undefined {
  const [first] = parts.range({ start: uint48Bytes(id), limit: 1, keysOnly: true });
  return first && collectionIdOf(first.key);
}

/** How much of a collection is read before it is written. */
const PIECE_BYTES = 1024 * 1024;

/**
 * Copies all parts under a new id, and calls `checkpoint` after each piece. The id is assigned last. So until then the
 * copies are unreferenced, and a retry after a crash writes the same rows.
 */
export function copyParts(parts: PartsTable, id: number, checkpoint: () => void): number {
  const prefix = uint48Bytes(nextId(parts));
  for (let piece = readPiece(parts, id); piece.length > 0; piece = readPiece(parts, id, piece.at(-1)?.key)) {
    for (const row of piece) {
      const [key, value] = [copyOf(row.key), partValueIn(row)];
      copyInto(key, prefix, 0);
      copyInto(parts.allocate(key, value.length), value, 0);
    }
    checkpoint();
  }
  return newCollection(parts).id;
}

function readPiece(parts: PartsTable, id: number, after?: Buffer): readonly Row[] {
  const span = { start: after ?? uint48Bytes(id), afterStart: true, end: uint48Bytes(id + 1), includeEnd: false };
  const piece: Row[] = [];
  let sizeBytes = 0;
  for (const row of exemptFromMemoryLimit(parts.range(span))) {
    piece.push(row);
    sizeBytes += OBJECT_BYTES + row.key.length + row.stored.length;
    if (sizeBytes >= PIECE_BYTES) break;
  }
  return piece;
}

/** Marks the parts as unused, so that they are removed later. */
export const dispose = (parts: PartsTable, id: number): void => new CollectionParts(parts, 0).put(DISPOSED, id);

/** The first collections whose parts wait for their removal. */
export const disposedIds = (parts: ReadablePartsTable, limit: number): number[] =>
  Array.from(new PartsReader(parts, 0).range(DISPOSED, { limit, keysOnly: true }), ({ key }) => uint48At(key, 0));

export function hasDisposed(parts: ReadablePartsTable): boolean {
  for (const _ of new PartsReader(parts, 0).range(DISPOSED, { limit: 1, keysOnly: true })) return true;
  return false;
}

/**
 * Removes up to `limit` parts of deleted collections. If it stops inside a collection, it returns the last key. Passing
 * that key as `after` next time gives the same result faster, since the scan need not skip tombstones.
 */
export function reapDisposed(parts: PartsTable, limit: number, after?: Buffer): Buffer | undefined {
  let left = limit;
  for (const id of disposedIds(parts, limit)) {
    const span = {
      start: after && collectionIdOf(after) === id ? after : uint48Bytes(id),
      end: uint48Bytes(id + 1),
      includeEnd: false,
    };
    const rows = [...parts.range({ ...span, limit: left, keysOnly: true })];
    for (const row of rows) parts.remove(row.key);
    left -= rows.length;
    if (left <= 0) return rows.at(-1)?.key;
    parts.remove(partKey(0, DISPOSED, uint48Bytes(id)));
  }
  return undefined;
}

export const collectionIdOf = (key: Buffer): number => key.readUIntBE(0, ID_BYTES);

/** Whether the row is metadata about collections, which belongs to none of them. */
export const isSystemRow = (key: Buffer): boolean => collectionIdOf(key) === 0;

/** The id of a removed collection, if the row marks one. */
export const disposedIdIn = (key: Buffer): number | undefined =>
  isSystemRow(key) && key[ID_BYTES] === DISPOSED ? key.readUIntBE(PREFIX_BYTES, ID_BYTES) : undefined;

/** No caller retains a key that was made from a number, so all such keys share this buffer. */
const NUMERIC_KEY_BUFFER = Buffer.alloc(PREFIX_BYTES + ID_BYTES);

export function partKey(id: number, table: number, key: Uint8Array | number): Buffer {
  const isNumber = typeof key === "number";
  const bytes = isNumber ? NUMERIC_KEY_BUFFER : allocate(PREFIX_BYTES + key.length);
  setUint48(bytes, id, 0);
  bytes[ID_BYTES] = table;
  if (isNumber) setUint48(bytes, key, PREFIX_BYTES);
  else copyInto(bytes, key, PREFIX_BYTES);
  return bytes;
}
