import { allocate, copyInto } from "../../buffers.ts";
import { writeVarint } from "../encoding/bytes.ts";
import type { Row } from "../keyspace.ts";
import { CHUNK_BYTES } from "./row-format.ts";
import { newestRows } from "./row-sort.ts";

const MAX_LENGTHS_BYTES = 6;

/** Holds short rows in the format of a memtable (row-format.ts), to use its radix sort. */
export class SortedRun {
  readonly #chunks: Buffer[] = [];
  readonly #positions: number[] = [];
  #usedBytes = CHUNK_BYTES;

  add({ key, stored }: Row): void {
    if (this.#usedBytes + MAX_LENGTHS_BYTES + key.length + stored.length > CHUNK_BYTES) {
      this.#chunks.push(allocate(CHUNK_BYTES));
      this.#usedBytes = 0;
    }
    const chunk = this.#chunks.at(-1) as Buffer;
    this.#positions.push((this.#chunks.length - 1) * CHUNK_BYTES + this.#usedBytes);
    const at = writeVarint(chunk, stored.length + 1, writeVarint(chunk, key.length, this.#usedBytes));
    copyInto(chunk, key, at);
    copyInto(chunk, stored, at + key.length);
    this.#usedBytes = at + key.length + stored.length;
  }

  sorted(): Generator<Row> {
    return newestRows({ parts: this.#chunks, positions: Int32Array.from(this.#positions) }) as Generator<Row>;
  }
}
