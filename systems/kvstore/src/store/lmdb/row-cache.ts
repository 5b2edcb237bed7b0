/**
 * A cache of the rows that were recently read from LMDB or written to it. Reading a row from LMDB costs a call into
 * native code, a copy and a checksum. Finding that there is none costs nearly as much, so that is cached too.
 *
 * The cache has two generations, each an append-only log (row-log.ts). Rows are added to the young one. When that is
 * full, it becomes the old one, and a row that is used there is copied into the new young one. The old one is evicted
 * when its room is needed. More generations would keep the rows in use more exactly, but searching a log costs a miss
 * of the processor's cache, and those are the largest part of a read.
 */
import { copyOf, transientCopyOf } from "../../buffers.ts";
import { type Span, spanOf } from "../encoding/bytes.ts";
import { hashOf } from "../encoding/key-hash.ts";
import type { RowImage } from "../memtable/row-format.ts";
import { RowLog } from "../memtable/row-log.ts";

/** The approximate cost of a row beyond its bytes. */
const ROW_BYTES = 24;
/** When at least this much was written, its buffers are taken over. Smaller ones would become too many. */
const MIN_ADOPTED_BYTES = 128 * 1024;
/** The share of the cache that a generation may fill. Rows that fit into it are all found in the first search. */
const GENERATION_SHARE = 3 / 4;
/**
 * Once the data has outgrown the cache, a long row that is read from LMDB is cached only with this probability. Rows in
 * frequent use still get in soon. The others would push them out, and leave garbage that only a full collection frees.
 */
const LONG_ROW_ADMISSION = 1 / 16;
const LONG_ROW_BYTES = 256;

/** The cache copies the bytes at once, so they may be a reused buffer. */
type Read = (key: Uint8Array) => Uint8Array | undefined;

export class RowCache {
  readonly #maxBytes: number;
  readonly #maxRowBytes: number;
  #young = new RowLog();
  #old = new RowLog();
  #hasEvicted = false;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#maxRowBytes = maxBytes / 32;
  }

  /**
   * The row of `key` without its first `skipped` bytes; `read`, if given, fetches it if it is not cached. The bytes
   * belong to the cache and must not be changed.
   */
  get(key: Uint8Array, read: Read | undefined, hash = hashOf(key), skipped = 0): Buffer | undefined {
    const position = this.#young.positionOf(key, hash);
    return position >= 0 ? this.#young.storedAt(position, skipped) : this.#load(key, read, hash, skipped);
  }

  /** Whether the row, or its absence, is cached. */
  has(key: Uint8Array, hash: number): boolean {
    return this.#young.positionOf(key, hash) >= 0 || this.#old.positionOf(key, hash) >= 0;
  }

  /** Where the row is that `get` would return. */
  find(key: Uint8Array, read: Read, hash: number, skipped: number): Span | undefined {
    const position = this.#young.positionOf(key, hash);
    if (position >= 0) return this.#young.spanAt(position, skipped);
    const row = this.#load(key, read, hash, skipped);
    return row && spanOf(row);
  }

  /** Call this before the row changes. */
  drop(key: Uint8Array, knownHash?: number): void {
    if (this.#young.count + this.#old.count === 0) return;
    const hash = knownHash ?? hashOf(key);
    // The row's bytes stay counted until its chunk is dropped. At worst, the log is evicted early.
    this.#young.forget(key, hash);
    this.#old.forget(key, hash);
  }

  /** Takes over the rows that were just written to LMDB, including removals. They replace older cached rows. */
  adopt(written: RowLog): void {
    const rows = memoryOf(written) > this.#maxBytes ? written : written.compacted();
    if (memoryOf(rows) > this.#maxBytes) this.clear();
    else if (rows.sizeBytes < MIN_ADOPTED_BYTES || rows.sizeBytes > rows.count * this.#maxRowBytes)
      rows.forEachRow((key, stored, hash) => this.#add(key, stored, hash));
    else this.#youngWithRoom(memoryOf(rows)).absorb(trimmed(rows.image));
  }

  clear(): void {
    this.#young = new RowLog();
    this.#old = new RowLog();
    this.#hasEvicted = false;
  }

  /** Like `get`, for a row that is not in the young generation. */
  #load(key: Uint8Array, read: Read | undefined, hash: number, skipped: number): Buffer | undefined {
    const position = this.#old.positionOf(key, hash);
    if (position < 0 && !read) return undefined;
    const row = position < 0 ? read?.(key) : this.#old.storedAt(position);
    if (position < 0 && row && skipped === 0 && !this.#admits(row)) return transientCopyOf(row);
    // Only rows of large collections are read with `skipped`. A miss there is not cached: a write usually follows.
    if (row || skipped === 0) this.#add(key, row, hash);
    if (!row) return undefined;
    const cachedAt = this.#young.positionOf(key, hash);
    return cachedAt >= 0 ? this.#young.storedAt(cachedAt, skipped) : copyOf(row.subarray(skipped));
  }

  #admits({ length }: Uint8Array): boolean {
    return !this.#hasEvicted || length < LONG_ROW_BYTES || Math.random() < LONG_ROW_ADMISSION;
  }

  #add(key: Uint8Array, row: Uint8Array | undefined, hash: number): void {
    const sizeBytes = ROW_BYTES + key.length + (row?.length ?? 0);
    if (sizeBytes > this.#maxRowBytes) this.drop(key, hash);
    else this.#youngWithRoom(sizeBytes).set(key, row, hash);
  }

  #youngWithRoom(sizeBytes: number): RowLog {
    if (memoryOf(this.#young) + sizeBytes > GENERATION_SHARE * this.#maxBytes) {
      this.#old = this.#young;
      this.#young = new RowLog();
    }
    const oldBytes = memoryOf(this.#old);
    if (oldBytes > 0 && oldBytes + memoryOf(this.#young) + sizeBytes > this.#maxBytes) {
      this.#old = new RowLog();
      this.#hasEvicted = true;
    }
    return this.#young;
  }
}

const memoryOf = ({ sizeBytes, count }: RowLog): number => sizeBytes + ROW_BYTES * count;

/** The cache counts only the bytes of rows, so a chunk with much room left is replaced by a copy without it. */
const trimmed = (image: RowImage): RowImage => ({
  ...image,
  parts: image.parts.map((chunk) =>
    8 * chunk.usedBytes >= 7 * chunk.bytes.length
      ? chunk
      : { ...chunk, bytes: new Uint8Array(chunk.bytes.subarray(0, chunk.usedBytes)) },
  ),
});
