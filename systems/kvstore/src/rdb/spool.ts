/**
 * Buffers the rows of one large collection during export to RDB, which needs them in another order than a snapshot has,
 * such as a list's. They are held in memory, and in a temporary file once there are many.
 */

import { closeSync, openSync, readSync, unlinkSync, writeSync } from "node:fs";
import { allocate } from "../buffers.ts";
import { KvStoreError } from "../errors.ts";
import { decodeRun, encodeRun, firstIndex } from "../store/collections/runs.ts";
import { type Span, spanOf } from "../store/encoding/bytes.ts";
import { valueIn } from "../store/encoding/value.ts";
import type { RangeQuery, ReadablePartsTable, Row } from "../store/keyspace.ts";

const BLOCK_BYTES = 16 * 1024;
/** The maximum size of the blocks in memory. As objects, short rows take many times their bytes. */
const MEMORY_BYTES = 1024 * 1024;

interface Block {
  readonly firstKey: Buffer;
  /** Where it is in the file, once it is there. */
  extent?: readonly [offset: number, length: number];
  rows?: Row[] | undefined;
}

export class Spool implements ReadablePartsTable, Disposable {
  readonly #path: string;
  readonly #blocks: Block[] = [];
  #inMemory: Block[] = [];
  #memoryBytes = 0;
  #lastBlockBytes = BLOCK_BYTES;
  #file: number | undefined;
  #fileBytes = 0;

  /** The file, if one is needed, has this path only for a moment: it is removed while it is open. */
  constructor(path: string) {
    this.#path = path;
  }

  /** Add all rows in the order of their keys, before you read any. */
  add(row: Row): void {
    if (this.#lastBlockBytes >= BLOCK_BYTES) {
      this.#makeRoom();
      const block = { firstKey: Buffer.from(row.key), rows: [] };
      this.#blocks.push(block);
      this.#inMemory.push(block);
      this.#lastBlockBytes = 0;
    }
    this.#blocks.at(-1)?.rows?.push(row);
    this.#lastBlockBytes += row.key.length + row.stored.length;
    this.#memoryBytes += row.key.length + row.stored.length;
  }

  value(key: Uint8Array): Buffer | undefined {
    const [row] = this.range({ start: key, end: key, limit: 1 });
    return row && valueIn(row.stored);
  }

  find(key: Uint8Array): Span | undefined {
    const value = this.value(key);
    return value && spanOf(value);
  }

  /** Walks only forwards. */
  *range({ start, afterStart, end, includeEnd = true, limit, isReverse }: RangeQuery): Generator<Row> {
    if (isReverse) throw new KvStoreError("failed", "A collection can't be dumped backwards.");
    let left = limit ?? Number.POSITIVE_INFINITY;
    const isFromStart = (key: Buffer): boolean => !start || Buffer.compare(key, start) > (afterStart ? 0 : -1);
    const blocks = this.#blocks;
    const first = firstIndex(blocks.length, (i) => isFromStart((blocks[i] as Block).firstKey));
    for (let block = Math.max(0, first - 1); block < blocks.length; block++) {
      const rows = this.#rowsOf(blocks[block] as Block);
      for (let i = firstIndex(rows.length, (at) => isFromStart((rows[at] as Row).key)); i < rows.length; i++) {
        const row = rows[i] as Row;
        if (left-- <= 0 || (end && Buffer.compare(row.key, end) > (includeEnd ? 0 : -1))) return;
        yield row;
      }
    }
  }

  [Symbol.dispose](): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #rowsOf(block: Block): readonly Row[] {
    if (block.rows) return block.rows;
    this.#makeRoom();
    const [offset, length] = block.extent ?? [0, 0];
    const bytes = allocate(length);
    for (let at = 0; at < length;) at += readSync(this.#file as number, bytes, at, length - at, offset + at);
    const items = decodeRun(bytes);
    block.rows = Array.from({ length: items.length / 2 }, (_, i) => ({
      key: items[2 * i] as Buffer,
      stored: items[2 * i + 1] as Buffer,
    }));
    this.#inMemory.push(block);
    this.#memoryBytes += length;
    return block.rows;
  }

  #makeRoom(): void {
    if (this.#memoryBytes < MEMORY_BYTES) return;
    for (const block of this.#inMemory) {
      block.extent ??= this.#write(encodeRun((block.rows ?? []).flatMap(({ key, stored }) => [key, stored])));
      block.rows = undefined;
    }
    [this.#inMemory, this.#memoryBytes] = [[], 0];
  }

  #write(bytes: Buffer): readonly [offset: number, length: number] {
    if (this.#file === undefined) {
      this.#file = openSync(this.#path, "wx+", 0o600);
      unlinkSync(this.#path);
    }
    const offset = this.#fileBytes;
    for (let at = 0; at < bytes.length;) at += writeSync(this.#file, bytes, at, bytes.length - at, offset + at);
    this.#fileBytes += bytes.length;
    return [offset, bytes.length];
  }
}
