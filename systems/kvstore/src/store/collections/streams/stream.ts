/**
 * The storage of a Redis stream: entries in order of their ids, each with fields and values. They are in rows of their
 * own (parts.ts), and the key's row holds the last id.
 */

import { allocate, copyOf, copyRange } from "../../../buffers.ts";
import { setUint48, uint48At } from "../../encoding/bytes.ts";
import type { Keyspace, ReadableKeyspace, Row } from "../../keyspace.ts";
import { withTemporaryMemory } from "../../meter.ts";
import { headIn, isPacked, putHead, type UnpackedHead } from "../head.ts";
import { CollectionParts, newCollection, PartsReader, PREFIX_BYTES, partValueIn } from "../parts.ts";
import { decodeRun, runBytes, writeRun } from "../runs.ts";
import { ID_BYTES, type Id, idBytes, idIn, writeId } from "./ids.ts";

/** The table of entries; groups.ts defines those of groups. */
const ENTRIES = 0;

/** Redis stores entries in blocks of this many, and approximate trimming (`~`) removes only whole blocks. */
export const BLOCK = 100;

export interface StreamEntry {
  readonly id: Id;
  /** Fields and values in turn. */
  readonly fields: readonly Buffer[];
}

export interface StreamMeta {
  readonly lastId: Id;
  readonly maxDeletedId: Id;
  /** How many entries were ever added. */
  readonly added: number;
  /** No entry has a lower id. A walk from the start begins here, to skip the tombstones of trimmed entries. */
  readonly firstId: Id;
}

export interface StreamSpan {
  readonly start?: Id;
  readonly end?: Id;
  readonly limit?: number;
  readonly isReverse?: boolean;
}

export class StreamReader {
  readonly size: number;
  readonly meta: StreamMeta;
  readonly parts: PartsReader;
  #oldest: Id | undefined;

  constructor(parts: PartsReader, size: number, meta: StreamMeta) {
    this.parts = parts;
    this.size = size;
    this.meta = meta;
  }

  get(id: Id): StreamEntry | undefined {
    const value = this.parts.get(ENTRIES, idBytes(id));
    return value && { id, fields: decodeRun(value) };
  }

  has(id: Id): boolean {
    return withTemporaryMemory(() => this.parts.find(ENTRIES, idBytes(id)) !== undefined);
  }

  /** Like `range`, for all ids without their fields. */
  *ids(): Generator<Id> {
    for (const { key } of this.parts.rows(ENTRIES, { start: idBytes(this.meta.firstId), keysOnly: true }))
      yield idIn(key, PREFIX_BYTES);
  }

  /** The id of the first entry; 0 if there is none. */
  get oldest(): Id {
    this.#oldest ??= [...this.range({ limit: 1 })][0]?.id ?? 0n;
    return this.#oldest;
  }

  /** Whether `oldest` is at most this id. If that is an entry's, a lookup tells, which costs far less than a scan. */
  beginsBy(id: Id): boolean {
    return (this.#oldest === undefined && id >= this.meta.firstId && this.has(id)) || id >= this.oldest;
  }

  /** Finish the walk before you change anything. */
  *range({ start, end, limit, isReverse }: StreamSpan = {}): Generator<StreamEntry> {
    const from = start !== undefined && start > this.meta.firstId ? start : this.meta.firstId;
    if (end !== undefined && from > end) return;
    const query = { start: idBytes(from), end: end === undefined ? end : idBytes(end), limit, isReverse };
    for (const row of this.parts.rows(ENTRIES, query)) yield entryOf(row);
  }
}

const entryOf = (row: Row): StreamEntry => ({ id: idIn(row.key, PREFIX_BYTES), fields: decodeRun(partValueIn(row)) });

export const EMPTY_META: StreamMeta = { lastId: 0n, maxDeletedId: 0n, added: 0, firstId: 0n };

/** Offsets in the encoded `StreamMeta`, which begins with the last id. */
const ADDED_AT = 2 * ID_BYTES;
const FIRST_ID_AT = ADDED_AT + 6;

const decodeMeta = (bytes: Buffer): StreamMeta => ({
  lastId: idIn(bytes, 0),
  maxDeletedId: idIn(bytes, ID_BYTES),
  added: uint48At(bytes, ADDED_AT),
  firstId: idIn(bytes, FIRST_ID_AT),
});

/** XSETID can set any count. Higher ones are stored as this. */
const MAX_ADDED = 2 ** 48 - 1;

function encodeMeta({ lastId, maxDeletedId, added, firstId }: StreamMeta): Buffer {
  const bytes = allocate(FIRST_ID_AT + ID_BYTES);
  writeId(bytes, lastId, 0);
  writeId(bytes, maxDeletedId, ID_BYTES);
  setUint48(bytes, Math.min(added, MAX_ADDED), ADDED_AT);
  writeId(bytes, firstId, FIRST_ID_AT);
  return bytes;
}

const streamHeadIn = (stored: Buffer | undefined): UnpackedHead | undefined => {
  const head = headIn(stored, "stream");
  return head && !isPacked(head) ? head : undefined;
};

export function readStream(space: ReadableKeyspace, key: Uint8Array): StreamReader | undefined {
  const head = streamHeadIn(space.get(key));
  return head && new StreamReader(new PartsReader(space.parts, head.id), head.size, decodeMeta(head.typeMeta));
}

/** A writable stream. Call `save` after changing it. An empty stream remains, with its groups and its last id. */
export class Stream {
  readonly parts: CollectionParts;
  size: number;
  /** Kept encoded: converting the ids costs more than appending an entry, which needs only one of them. */
  #meta: Buffer;
  /** It may exceed `MAX_ADDED` until the stream is saved. */
  #added: number;
  readonly #space: Keyspace;
  readonly #key: Uint8Array;
  readonly #changes: number;
  #storedRow: Buffer | undefined;

  private constructor(space: Keyspace, key: Uint8Array, head?: UnpackedHead, storedRow?: Buffer) {
    this.#storedRow = storedRow;
    this.#space = space;
    this.#key = key;
    this.parts = head ? new CollectionParts(space.parts, head.id) : newCollection(space.parts);
    this.size = head?.size ?? 0;
    this.#changes = head?.changes ?? 0;
    this.#meta = head ? copyOf(head.typeMeta) : encodeMeta(EMPTY_META);
    this.#added = uint48At(this.#meta, ADDED_AT);
  }

  static at(space: Keyspace, key: Uint8Array): Stream | undefined {
    const stored = space.get(key);
    const head = streamHeadIn(stored);
    return head && new Stream(space, key, head, stored);
  }

  static make(space: Keyspace, key: Uint8Array): Stream {
    return new Stream(space, key);
  }

  get meta(): StreamMeta {
    return decodeMeta(this.#meta);
  }

  set meta(meta: StreamMeta) {
    this.#meta = encodeMeta(meta);
    this.#added = meta.added;
  }

  get lastId(): Id {
    return idIn(this.#meta);
  }

  get reader(): StreamReader {
    return new StreamReader(this.parts, this.size, this.meta);
  }

  append(id: Id, fields: readonly Buffer[]): void {
    const key = this.parts.keyFor(ENTRIES, ID_BYTES);
    writeId(key, id, PREFIX_BYTES);
    writeRun(this.parts.allocateBy(key, runBytes(fields)), fields, 0);
    this.size++;
    copyRange(this.#meta, 0, key, PREFIX_BYTES, key.length);
    setUint48(this.#meta, Math.min(++this.#added, MAX_ADDED), ADDED_AT);
  }

  /** Returns whether the entry existed. */
  remove(id: Id): boolean {
    const key = idBytes(id);
    if (!this.parts.get(ENTRIES, key)) return false;
    this.parts.remove(ENTRIES, key);
    this.size--;
    if (id > idIn(this.#meta, ID_BYTES)) writeId(this.#meta, id, ID_BYTES);
    return true;
  }

  /** Removes the oldest entries down to `length`, or those below `minId`, but at most `limit`. Returns how many. */
  trim({ length, minId, limit = Number.POSITIVE_INFINITY, isApproximate }: TrimOptions): number {
    const max = Math.min(limit, length === undefined ? this.size : this.size - length);
    const surplus = isApproximate && length !== undefined ? this.#inBlocks(max) : max;
    if (surplus <= 0 || (minId !== undefined && minId <= this.meta.firstId)) return 0;
    const end = minId === undefined ? undefined : idBytes(minId);
    const old = this.parts.keysBetween(ENTRIES, this.#meta.subarray(FIRST_ID_AT), end, surplus);
    for (const key of old) this.parts.removeBy(key);
    this.size -= old.length;
    const last = old.at(-1);
    if (last) writeId(this.#meta, idIn(last, PREFIX_BYTES) + 1n, FIRST_ID_AT);
    return old.length;
  }

  /** Removes an entry that exists. Unlike `remove`, and as in Redis, it leaves the highest deleted id as it is. */
  trimEntry(id: Id, isOldest: boolean): void {
    this.parts.remove(ENTRIES, idBytes(id));
    this.size--;
    if (isOldest) writeId(this.#meta, id + 1n, FIRST_ID_AT);
  }

  /** Rounds `max` down to whole blocks of the oldest entries, so that most approximate trims have nothing to do. */
  #inBlocks(max: number): number {
    if (max >= this.size) return this.size;
    const first = BLOCK - ((this.#added - this.size) % BLOCK);
    return max < first ? 0 : max - ((max - first) % BLOCK);
  }

  save(): void {
    const { id } = this.parts;
    const head = { id, size: this.size, changes: this.#changes + 1, typeMeta: this.#meta };
    putHead(this.#space, this.#key, "stream", head, this.#storedRow);
    // The stream may be changed and saved again.
    this.#storedRow = undefined;
  }
}

/** Has either `length` or `minId`. */
export interface TrimOptions {
  readonly length?: number | undefined;
  readonly minId?: Id | undefined;
  readonly limit?: number | undefined;
  /** Whether a few more than `length` may remain. */
  readonly isApproximate?: boolean;
}
