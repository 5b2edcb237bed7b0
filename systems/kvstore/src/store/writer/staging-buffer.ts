/**
 * The memory in which the writer thread gets its rows. It is shared and reused. New buffers for each transaction would
 * cost a page fault for every 4 KiB, and full garbage collections on both threads.
 */
import { copyShared } from "../../buffers.ts";
import type { RowList } from "../memtable/row-format.ts";

/** As much as ordinary writes accumulate (write-behind.ts). Only the pages that were used take memory. */
const CAPACITY_BYTES = 34 * 1024 * 1024;

export class StagingBuffer {
  #bytes: Buffer | undefined;
  #usedBytes = 0;

  /** Call this once the other thread is done with all copies. */
  clear(): void {
    this.#usedBytes = 0;
  }

  /** Chunks that don't fit get buffers of their own, which can be transferred. */
  copy({ parts, positions }: RowList): RowList {
    return { parts: parts.map((chunk) => this.#copyChunk(chunk)), positions };
  }

  #copyChunk(chunk: Uint8Array): Uint8Array {
    if (this.#usedBytes + chunk.length > CAPACITY_BYTES) return new Uint8Array(chunk);
    this.#bytes ??= Buffer.from(new SharedArrayBuffer(CAPACITY_BYTES));
    const copy = this.#bytes.subarray(this.#usedBytes, this.#usedBytes + chunk.length);
    copyShared(copy, chunk);
    this.#usedBytes += chunk.length;
    return copy;
  }
}
