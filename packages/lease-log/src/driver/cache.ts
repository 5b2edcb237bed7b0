/**
 * An in-memory cache of the newest log entries, in encoded blocks (entries.ts). Invariant: the cache covers everything
 * after `applied`, so that applying never waits for the disk. Beyond that it keeps up to `maxBytes` of what replicas
 * still lack.
 */
import { assert } from "../errors.ts";
import type { Entry } from "../types.ts";
import { type Block, collectEntries, headOf, sliceBlock } from "./entries.ts";

/** A small block is a view that keeps a whole buffer alive, such as a slab of Node's pool. */
const memoryOf = ({ bytes }: Block): number => bytes.buffer.byteLength;

export class EntryCache {
  readonly #maxBytes: number;
  #blocks: Block[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Index of the first cached entry; Infinity if the cache is empty. */
  get first(): number {
    return this.#blocks[0]?.first ?? Infinity;
  }

  push(block: Block): void {
    const newest = this.#blocks.at(-1);
    assert(!newest || block.first === newest.first + newest.count, "the cache has no gap");
    this.#blocks.push(block);
    this.#bytes += memoryOf(block);
  }

  truncateAfter(index: number): void {
    while (this.#blocks.length > 0) {
      const block = this.#blocks.at(-1) as Block;
      if (block.first + block.count - 1 <= index) return;
      this.#blocks.pop();
      this.#bytes -= memoryOf(block);
      if (block.first <= index) this.push(sliceBlock(block, block.first, index));
    }
  }

  clear(): void {
    this.#blocks = [];
    this.#bytes = 0;
  }

  /** Drops applied blocks: those up to `replicated`, and then the oldest until the cache is within its limit. */
  trim(applied: number, replicated: number): void {
    let dropped = 0;
    for (const block of this.#blocks) {
      const last = block.first + block.count - 1;
      if (last > applied || (last > replicated && this.#bytes <= this.#maxBytes)) break;
      this.#bytes -= memoryOf(block);
      dropped++;
    }
    if (dropped > 0) this.#blocks.splice(0, dropped);
  }

  entries(from: number, to: number): Entry[] {
    const entries: Entry[] = [];
    for (let i = this.#find(from); i < this.#blocks.length; i++) {
      const block = this.#blocks[i] as Block;
      if (block.first > to) break;
      collectEntries(block, from, to, entries);
    }
    return entries;
  }

  /** The blocks of `from..to`: up to `maxBytes`, but at least one entry. Undefined if `from` is not cached. */
  blocks(from: number, to: number, maxBytes: number): Block[] | undefined {
    if (from < this.first) return undefined;
    const found: Block[] = [];
    let bytes = 0;
    for (let i = this.#find(from); i < this.#blocks.length; i++) {
      const block = this.#blocks[i] as Block;
      if (block.first > to || (bytes > 0 && bytes + block.bytes.length > maxBytes)) break;
      const part = headOf(sliceBlock(block, from, to), maxBytes);
      found.push(part);
      bytes += part.bytes.length;
      if (part.first + part.count < block.first + block.count) break;
    }
    return found;
  }

  /** Position of the block that holds `index`, or of the first block after it. */
  #find(index: number): number {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const block = this.#blocks[middle] as Block;
      if (block.first + block.count <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
