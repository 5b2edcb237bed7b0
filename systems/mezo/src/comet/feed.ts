/** Follows the chain for CometBFT's RPC: adds each new block to the hash index, and then notifies the listeners. */

import { pause } from "@coracle/base/async";
import type { BlockIndex } from "./block-index.ts";
import type { Blocks } from "./blocks.ts";
import { hashOf } from "./format/transaction.ts";

export interface BlockEvent {
  readonly height: number;
  /** The SHA-256 of each transaction. */
  readonly hashes: readonly string[];
}

const POLL_MS = 20;

export class BlockFeed {
  readonly #blocks: Blocks;
  readonly #index: BlockIndex;
  readonly #isIndexed: boolean;
  readonly #listeners = new Set<(blockEvent: BlockEvent) => Promise<void> | void>();
  #running: Promise<void> | undefined;
  #isBehind = false;
  #isStopped = false;

  /** `isIndexed`: whether to index transactions by their hashes as well. */
  constructor(blocks: Blocks, index: BlockIndex, isIndexed: boolean) {
    this.#blocks = blocks;
    this.#index = index;
    this.#isIndexed = isIndexed;
  }

  subscribe(listener: (blockEvent: BlockEvent) => Promise<void> | void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Handles all new blocks. Call this when there is one. Rejects if a block is missing that must exist. */
  catchUp(): Promise<void> {
    this.#isBehind = true;
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    while (this.#isBehind && !this.#isStopped) {
      this.#isBehind = false;
      const { height, firstHeight } = await this.#blocks.refreshStatus();
      for (let next = Math.max(this.#index.last + 1, firstHeight); next <= height && !this.#isStopped; next++)
        await this.#indexBlock(next, firstHeight);
      // The chain announces a block before it is on disk. Consensus counts it later, without an event, so poll.
      if (height < this.#blocks.executedHeight) {
        this.#isBehind = true;
        await pause(POLL_MS);
      }
    }
  }

  async #indexBlock(height: number, firstHeight: number): Promise<void> {
    const decided = await this.#blocks.decided(height);
    // The block has already been pruned.
    if (!decided || !this.#blocks.isKept(height)) return;
    const hashes = this.#blocks.transactions(height).map(hashOf);
    // Scan twice as many entries as are added, so that the index shrinks.
    if (firstHeight > 1) this.#index.sweep(firstHeight, 2 * (hashes.length + 8));
    await this.#index.add(height, decided.commit.hash, this.#isIndexed ? hashes : []);
    for (const listener of this.#listeners) await listener({ height, hashes });
  }
}
