/**
 * An append-only log of key-value rows in memory, with a hash table that finds the newest row of each key. Neither a
 * row nor its key is an object: for a hundred thousand rows, the garbage collector sees only a few buffers, and a
 * lookup creates no string. The rows lie back to back in chunks (row-format.ts has their bytes). A row's `position`
 * packs its chunk's index (the high bits) and its offset in that chunk (the low `CHUNK_BITS`) into one integer.
 */

import { isMainThread } from "node:worker_threads";
import { copyInto } from "../../buffers.ts";
import { type Span, varintAt, varintEnd, varintSize, writeVarint } from "../encoding/bytes.ts";
import { NO_EXPIRY_TAG } from "../encoding/value.ts";
import { Views } from "../encoding/views.ts";
import { expectGarbage } from "../garbage.ts";
import {
  CHUNK_BITS,
  CHUNK_BYTES,
  type Chunk,
  hasKeyAt,
  isResizableAt,
  keyIn,
  keyTextIn,
  PADDED_SIZE_BYTES,
  RESIZABLE_BYTES,
  type RowImage,
  type RowList,
  rowLengthAt,
  valueSpanIn,
  writePaddedSize,
} from "./row-format.ts";
import { recordCopy, type UndoRecord } from "./undo-log.ts";

/** Small, since most logs hold only a few rows. */
const FIRST_CHUNK_BYTES = 4096;
const FIRST_SLOTS = 64;
const NOT_RECORDING = -1;

const FREED_CHUNK: Chunk = { bytes: Buffer.alloc(0), usedBytes: 0, staleBytes: 0 };

/** Long rows tend to be alike. A chunk with room left after the last of them would be copied for the row cache. */
const fittedBytes = (chunkBytes: number, rowBytes: number): number =>
  Math.max(rowBytes, chunkBytes - Math.max(0, (chunkBytes % rowBytes) - FIRST_CHUNK_BYTES));

export class RowLog {
  readonly #chunks: Chunk[] = [];
  /** One per chunk. They are not stored in the chunks, since chunks are sent to other threads. */
  readonly #views: Views[] = [];
  #activeChunk = 0;
  readonly #freeChunks: number[] = [];
  /**
   * A hash table with open addressing. Each slot is a pair: the key's hash, and the position of its newest row plus 1, or
   * 0 if the slot is free.
   */
  #hashTable = new Int32Array(0);
  #count = 0;
  #sizeBytes = 0;
  #staleBytes = 0;
  /** A row's sequence number is how many bytes were appended before it. These are those of each chunk's first row. */
  readonly #firstSequences: number[] = [];
  #nextSequence = 0;
  #recordsBefore = NOT_RECORDING;
  #newestRecord: UndoRecord | undefined;

  get count(): number {
    return this.#count;
  }

  /** The bytes of all rows, including replaced ones that are still there. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Keeps what is needed to undo the changes from now on (undo-log.ts), except those of `absorb` and `forget`. */
  startRecording(): void {
    this.#recordsBefore = this.#nextSequence;
  }

  /** Returns the newest record. */
  stopRecording(): UndoRecord | undefined {
    const newest = this.#newestRecord;
    this.#recordsBefore = NOT_RECORDING;
    this.#newestRecord = undefined;
    return newest;
  }

  /** Call this before changing a row in place. If it returns false, write the row anew instead. */
  prepareChangeAt(position: number): boolean {
    const span = this.#needsRecord(position) ? this.spanAt(position) : undefined;
    if (!span) return true;
    const at = position & (CHUNK_BYTES - 1);
    const record = recordCopy(
      (this.#views[position >>> CHUNK_BITS] as Views).of(at, span.end - at),
      this.#newestRecord,
    );
    if (record) this.#newestRecord = record;
    return record !== undefined;
  }

  #needsRecord(position: number): boolean {
    if (this.#recordsBefore === NOT_RECORDING) return false;
    return (
      (this.#firstSequences[position >>> CHUNK_BITS] as number) + (position & (CHUNK_BYTES - 1)) < this.#recordsBefore
    );
  }

  #record(position: number, isNew: boolean): void {
    const { bytes } = this.#chunks[position >>> CHUNK_BITS] as Chunk;
    this.#newestRecord = { bytes, at: position & (CHUNK_BYTES - 1), isNew, earlier: this.#newestRecord };
  }

  /** Where the newest row of the key is; -1 if there is none. `hash` is the key's hash from key-hash.ts. */
  positionOf(key: Uint8Array, hash: number): number {
    return this.#count === 0 ? -1 : (this.#hashTable[this.#slotOf(key, hash) + 1] as number) - 1;
  }

  /** Copies the row into the log. An undefined value is logged as a removal. */
  set(key: Uint8Array, stored: Uint8Array | undefined, hash: number): void {
    const { bytes, usedBytes } = this.#appendRow(key, stored ? stored.length + 1 : 0, hash);
    if (stored) copyInto(bytes, stored, usedBytes - stored.length);
  }

  /** Adds a row for a string without expiry, and returns its buffer. The caller must fill the buffer at once. */
  allocate(key: Uint8Array, length: number, hash: number): Buffer {
    // The 2 is one byte for the tag (value.ts), plus the 1 that every value size includes (row-format.ts).
    const { bytes, usedBytes } = this.#appendRow(key, length + 2, hash);
    bytes[usedBytes - length - 1] = NO_EXPIRY_TAG;
    return (this.#views[this.#activeChunk] as Views).of(usedBytes - length, length);
  }

  /** Like `allocate`, for a string that `splice` will change often. */
  allocateResizable(key: Uint8Array, length: number, hash: number): Buffer {
    if (length > RESIZABLE_BYTES) return this.allocate(key, length, hash);
    const { bytes, usedBytes } = this.#appendRow(key, length + 2, hash, true);
    const start = usedBytes - RESIZABLE_BYTES;
    bytes[start - 1] = NO_EXPIRY_TAG;
    return bytes.subarray(start, start + length);
  }

  /**
   * Replaces the bytes `from` (inclusive) to `to` (exclusive) of a resizable string by a gap of `length` bytes, which
   * the caller must fill at once. Returns the string's span; undefined, with nothing changed, if it must be written anew.
   */
  splice(position: number, from: number, to: number, length: number): Span | undefined {
    const { bytes } = this.#chunks[position >>> CHUNK_BITS] as Chunk;
    const at = position & (CHUNK_BYTES - 1);
    const valueSizeAt = varintEnd(bytes, at);
    if (!isResizableAt(bytes, valueSizeAt)) return undefined;
    const oldLength = varintAt(bytes, valueSizeAt) - 2;
    const newLength = oldLength - (to - from) + length;
    if (newLength > RESIZABLE_BYTES || !this.prepareChangeAt(position)) return undefined;
    const start = valueSizeAt + PADDED_SIZE_BYTES + varintAt(bytes, at) + 1;
    if (to - from !== length) bytes.copyWithin(start + from + length, start + to, start + oldLength);
    writePaddedSize(bytes, newLength + 2, valueSizeAt);
    return { bytes, start, end: start + newLength };
  }

  /** Drops the key from the hash table. Unlike `set` without a value, this leaves no tombstone. */
  forget(key: Uint8Array, hash: number): void {
    if (this.#count === 0) return;
    const table = this.#hashTable;
    const mask = table.length - 1;
    let gap = this.#slotOf(key, hash);
    if (table[gap + 1] === 0) return;
    this.#markStale((table[gap + 1] as number) - 1);
    // A search stops at a free slot, so each later key whose search passes the gap moves into it (backward shift).
    for (let slot = (gap + 2) & mask; table[slot + 1] !== 0; slot = (slot + 2) & mask) {
      if (((slot - ((table[slot] as number) << 1)) & mask) < ((slot - gap) & mask)) continue;
      table.copyWithin(gap, slot, slot + 2);
      gap = slot;
    }
    table[gap + 1] = 0;
    this.#count--;
  }

  /** A view of the stored value without its first `skipped` bytes; undefined for a removal. */
  storedAt(position: number, skipped = 0): Buffer | undefined {
    const span = this.spanAt(position, skipped);
    return span && (this.#views[position >>> CHUNK_BITS] as Views).of(span.start, span.end - span.start);
  }

  /** Where the stored value is, without its first `skipped` bytes; undefined for a removal. */
  spanAt(position: number, skipped = 0): Span | undefined {
    const { bytes } = this.#chunks[position >>> CHUNK_BITS] as Chunk;
    return valueSpanIn(bytes, position & (CHUNK_BYTES - 1), skipped);
  }

  isPresentAt(position: number): boolean {
    const { bytes } = this.#chunks[position >>> CHUNK_BITS] as Chunk;
    return bytes[varintEnd(bytes, position & (CHUNK_BYTES - 1))] !== 0;
  }

  isResizableAt(position: number): boolean {
    const { bytes } = this.#chunks[position >>> CHUNK_BITS] as Chunk;
    return isResizableAt(bytes, varintEnd(bytes, position & (CHUNK_BYTES - 1)));
  }

  /** The key as text, which sorts as its bytes do. */
  keyTextAt(position: number): string {
    return keyTextIn((this.#chunks[position >>> CHUNK_BITS] as Chunk).bytes, position & (CHUNK_BYTES - 1));
  }

  /** The positions of the newest row of each key, in no particular order. */
  positions(): Int32Array<ArrayBuffer> {
    const positions = new Int32Array(this.#count);
    let next = 0;
    for (let slot = 1; slot < this.#hashTable.length; slot += 2) {
      const position = this.#hashTable[slot] as number;
      if (position > 0) positions[next++] = position - 1;
    }
    return positions;
  }

  /** Passes the newest row of each key to `onRow`, in no particular order; `stored` is undefined for a removal. */
  forEachRow(onRow: (key: Buffer, stored: Buffer | undefined, hash: number, position: number) => void): void {
    for (let slot = 0; slot < this.#hashTable.length; slot += 2) {
      const position = (this.#hashTable[slot + 1] as number) - 1;
      if (position < 0) continue;
      const { bytes } = this.#chunks[position >>> CHUNK_BITS] as Chunk;
      onRow(
        keyIn(bytes, position & (CHUNK_BYTES - 1)),
        this.storedAt(position),
        this.#hashTable[slot] as number,
        position,
      );
    }
  }

  /** This log, or a copy without the replaced rows if those are most of it. */
  compacted(): RowLog {
    return 2 * this.#staleBytes > this.#sizeBytes ? this.#withoutStale() : this;
  }

  /** Views of the chunks. They may include replaced rows; `positions` lists the current ones. */
  list(): RowList {
    return {
      parts: this.#chunks.map(({ bytes, usedBytes }) => bytes.subarray(0, usedBytes)),
      positions: this.positions(),
    };
  }

  /** The log itself, for another thread. Once its buffers are transferred, it can't be used here any more. */
  get image(): RowImage {
    return { parts: this.#chunks, table: this.#hashTable, count: this.#count };
  }

  /**
   * Takes over the buffers of a newer log, without copying any row. `onRow` receives each new row's position, and the
   * position of the row that it replaces, or -1.
   */
  absorb({ parts: chunks, table, count }: RowImage, onRow?: (position: number, replacedAt: number) => void): void {
    const isEmpty = this.#chunks.length === 0;
    const chunkIndexes = chunks.map((chunk) => (isEmpty || chunk.usedBytes > 0 ? this.#adopt(chunk) : -1));
    if (isEmpty && !onRow) {
      [this.#hashTable, this.#count] = [table, count];
      return;
    }
    if (4 * (this.#count + count) > this.#hashTable.length) this.#growHashTable(2 * (this.#count + count));
    for (let from = 0; from < table.length; from += 2) {
      if ((table[from + 1] as number) <= 0) continue;
      const hash = table[from] as number;
      const oldPosition = (table[from + 1] as number) - 1;
      const position =
        ((chunkIndexes[oldPosition >>> CHUNK_BITS] as number) << CHUNK_BITS) + (oldPosition & (CHUNK_BYTES - 1));
      const slot = this.#slotOfRow(position, hash);
      onRow?.(position, (this.#hashTable[slot + 1] as number) - 1);
      this.#setSlot(slot, hash, position);
    }
  }

  #adopt({ bytes, usedBytes, staleBytes }: RowImage["parts"][number]): number {
    const chunkIndex = this.#freeChunks.pop() ?? this.#chunks.length;
    this.#setChunk(chunkIndex, { bytes: Buffer.from(bytes.buffer, 0, bytes.length), usedBytes, staleBytes });
    this.#sizeBytes += usedBytes;
    this.#staleBytes += staleBytes;
    return chunkIndex;
  }

  #setChunk(chunkIndex: number, chunk: Chunk): void {
    this.#chunks[chunkIndex] = chunk;
    this.#views[chunkIndex] = new Views(chunk.bytes);
    this.#firstSequences[chunkIndex] = this.#nextSequence - chunk.usedBytes;
  }

  #withoutStale(): RowLog {
    const log = new RowLog();
    this.forEachRow((key, stored, hash) => log.set(key, stored, hash));
    return log;
  }

  /** Writes a row except for its stored value. Returns the chunk, whose used bytes end with the row. */
  #appendRow(key: Uint8Array, valueSize: number, hash: number, isResizable = false): Chunk {
    const storedBytes = isResizable ? RESIZABLE_BYTES + 1 : Math.max(0, valueSize - 1);
    const sizeFieldBytes = isResizable ? PADDED_SIZE_BYTES : varintSize(valueSize);
    const length = varintSize(key.length) + sizeFieldBytes + key.length + storedBytes;
    const chunk = this.#chunkWithRoom(length);
    this.#indexRow(key, hash, (this.#activeChunk << CHUNK_BITS) + chunk.usedBytes);
    const valueSizeAt = writeVarint(chunk.bytes, key.length, chunk.usedBytes);
    if (isResizable) writePaddedSize(chunk.bytes, valueSize, valueSizeAt);
    else writeVarint(chunk.bytes, valueSize, valueSizeAt);
    copyInto(chunk.bytes, key, valueSizeAt + sizeFieldBytes);
    chunk.usedBytes += length;
    this.#sizeBytes += length;
    this.#nextSequence += length;
    return chunk;
  }

  #chunkWithRoom(length: number): Chunk {
    const last = this.#chunks[this.#activeChunk];
    if (last && last.usedBytes + length <= last.bytes.length) return last;
    const chunkBytes = last ? Math.min(CHUNK_BYTES, 4 * last.bytes.length) : FIRST_CHUNK_BYTES;
    // Under load, chunks soon become garbage. Only the main thread tunes the GC: a worker may exit before undoing it.
    if (chunkBytes === CHUNK_BYTES && isMainThread) expectGarbage();
    const chunk = { bytes: Buffer.alloc(fittedBytes(chunkBytes, length)), usedBytes: 0, staleBytes: 0 };
    this.#activeChunk = this.#freeChunks.pop() ?? this.#chunks.length;
    this.#setChunk(this.#activeChunk, chunk);
    return chunk;
  }

  #indexRow(key: Uint8Array, hash: number, position: number): void {
    if (4 * (this.#count + 1) > this.#hashTable.length) this.#growHashTable(4 * this.#count);
    const slot = this.#slotOf(key, hash);
    const old = (this.#hashTable[slot + 1] as number) - 1;
    if (old >= 0 && this.#needsRecord(old)) this.#record(old, false);
    else if (old < 0 && this.#recordsBefore !== NOT_RECORDING) this.#record(position, true);
    this.#setSlot(slot, hash, position);
  }

  #setSlot(slot: number, hash: number, position: number): void {
    const old = this.#hashTable[slot + 1] as number;
    if (old === 0) this.#count++;
    else this.#markStale(old - 1);
    this.#hashTable[slot] = hash;
    this.#hashTable[slot + 1] = position + 1;
  }

  /**
   * Drops a chunk once all of its rows were replaced. Otherwise each change of a bit in a long string would take the
   * string's length in memory until the next write to LMDB.
   */
  #markStale(position: number): void {
    const chunkIndex = position >>> CHUNK_BITS;
    const chunk = this.#chunks[chunkIndex] as Chunk;
    const length = rowLengthAt(chunk.bytes, position & (CHUNK_BYTES - 1));
    chunk.staleBytes += length;
    this.#staleBytes += length;
    if (chunk.staleBytes < chunk.usedBytes || chunkIndex === this.#activeChunk) return;
    this.#setChunk(chunkIndex, FREED_CHUNK);
    this.#freeChunks.push(chunkIndex);
    this.#staleBytes -= chunk.usedBytes;
    this.#sizeBytes -= chunk.usedBytes;
  }

  /** The slot of the key, or the free slot where it would go. */
  #slotOf(key: Uint8Array, hash: number): number {
    const table = this.#hashTable;
    const mask = table.length - 1;
    for (let slot = (hash << 1) & mask; ; slot = (slot + 2) & mask) {
      const position = table[slot + 1] as number;
      if (position === 0 || (table[slot] === hash && this.#hasKeyAt(position - 1, key))) return slot;
    }
  }

  /** Like `#slotOf`, for the key of the row at `position`. The key is only read if its hash is in the table. */
  #slotOfRow(position: number, hash: number): number {
    const table = this.#hashTable;
    const mask = table.length - 1;
    let slot = (hash << 1) & mask;
    while (table[slot + 1] !== 0 && table[slot] !== hash) slot = (slot + 2) & mask;
    if (table[slot + 1] === 0) return slot;
    return this.#slotOf(
      keyIn((this.#chunks[position >>> CHUNK_BITS] as Chunk).bytes, position & (CHUNK_BYTES - 1)),
      hash,
    );
  }

  #hasKeyAt(position: number, key: Uint8Array): boolean {
    return hasKeyAt((this.#chunks[position >>> CHUNK_BITS] as Chunk).bytes, position & (CHUNK_BYTES - 1), key);
  }

  /** Keeps at most half of the slots taken, so that a lookup needs only a step or two. */
  #growHashTable(slots: number): void {
    const old = this.#hashTable;
    const table = new Int32Array(2 * Math.max(FIRST_SLOTS, 2 ** Math.ceil(Math.log2(slots))));
    for (let from = 0; from < old.length; from += 2) {
      if ((old[from + 1] as number) <= 0) continue;
      let slot = ((old[from] as number) << 1) & (table.length - 1);
      while (table[slot + 1] !== 0) slot = (slot + 2) & (table.length - 1);
      table[slot] = old[from] as number;
      table[slot + 1] = old[from + 1] as number;
    }
    this.#hashTable = table;
  }
}
