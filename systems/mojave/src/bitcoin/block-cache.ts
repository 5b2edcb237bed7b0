/** Lets several readers in one process share each block that they fetch. */
import type { BitcoinBlock } from "./block.ts";
import { type Bitcoin, type BlockRef, forwardTo } from "./client.ts";

/** About seven hours of full blocks. A reader that is further behind the first one fetches them again. */
const MAX_BYTES = 64 << 20;
const MAX_BLOCKS = 1024;

export function withBlockCache(bitcoin: Bitcoin, cache = new BlockCache()): Bitcoin {
  return {
    ...forwardTo(bitcoin),
    block: (blockRef) => cache.get(bitcoin, blockRef),
    until: (signal) => withBlockCache(bitcoin.until(signal), cache),
  };
}

class BlockCache {
  readonly #blocks = new Map<string, Promise<BitcoinBlock>>();
  /** Of the blocks that have arrived, oldest first. */
  readonly #sizes = new Map<string, number>();
  #totalBytes = 0;

  get(bitcoin: Bitcoin, blockRef: BlockRef): Promise<BitcoinBlock> {
    const { hash } = blockRef;
    const known = this.#blocks.get(hash);
    if (known) return known;
    const block = bitcoin.block(blockRef);
    this.#blocks.set(hash, block);
    block.then(
      ({ bytes }) => this.#makeRoom(hash, bytes.length),
      () => this.#blocks.delete(hash),
    );
    return block;
  }

  #makeRoom(hash: string, sizeBytes: number): void {
    this.#sizes.set(hash, sizeBytes);
    this.#totalBytes += sizeBytes;
    for (const [oldest, size] of this.#sizes) {
      if (this.#totalBytes <= MAX_BYTES && this.#sizes.size <= MAX_BLOCKS) return;
      this.#totalBytes -= size;
      this.#sizes.delete(oldest);
      this.#blocks.delete(oldest);
    }
  }
}
