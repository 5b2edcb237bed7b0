/** Records the chain as clients see it: each block as the first node shows it, and when it was first seen. */
import { setTimeout as delay } from "node:timers/promises";
import { type ChainPeer, quantity } from "./peer.ts";

export interface SeenBlock {
  readonly height: number;
  readonly hash: string;
  readonly transactions: readonly string[];
  readonly extraData: string;
  /** A time of `performance.now()`. */
  readonly seenAt: number;
}

interface RpcBlock {
  readonly hash: string;
  readonly parentHash: string;
  readonly transactions: readonly string[];
  readonly extraData: string;
}

const BATCH_BLOCKS = 10;
/** How long to wait for an answer, because the machine may be busy. */
const TIMEOUT_MS = 60_000;
const RETRY_MS = 200;

export class ChainHistory {
  readonly #blocks = new Map<number, SeenBlock>();
  /** Contradictions between blocks, each described in a sentence. */
  readonly problems: string[] = [];
  /** By peer: the height of its newest block that was compared with the record. */
  readonly #compared = new Map<string, number>();
  #first = 0;
  #head = 0;

  /** The newest block's height; 0 before any block was seen. */
  get height(): number {
    return this.#head;
  }

  get firstHeight(): number {
    return this.#first;
  }

  at(height: number): SeenBlock | undefined {
    return this.#blocks.get(height);
  }

  /**
   * Reads the new blocks and returns them in order. The first call begins with the newest block. For nodes that may
   * answer slowly, make a separate call for each in parallel.
   */
  async advance(peers: readonly ChainPeer[]): Promise<readonly SeenBlock[]> {
    const heights = await Promise.all(
      peers.map(async (peer) => ({ peer, height: Number(await peer.ask("eth_blockNumber")) || 0 })),
    );
    const best = heights.reduce<{ readonly peer?: ChainPeer; readonly height: number }>(
      (a, b) => (b.height > a.height ? b : a),
      { height: 0 },
    );
    await Promise.all(heights.map(({ peer, height }) => this.#compareHead(peer, height)));
    const added: SeenBlock[] = [];
    for (let height = this.#head === 0 ? best.height : this.#head + 1; height <= best.height; height = this.#head + 1) {
      const block = await best.peer?.ask<RpcBlock>("eth_getBlockByNumber", quantity(height), false);
      if (!block) break;
      // A concurrent call may have started the history at an older block. Skip this one rather than leave a gap.
      if (this.#head === 0 || height === this.#head + 1) added.push(this.#record(height, block));
    }
    return added;
  }

  /** A member that is cut off may show a block of its own, and replace it before `differences` asks. */
  async #compareHead(peer: ChainPeer, height: number): Promise<void> {
    const seen = this.at(height)?.hash;
    if (seen === undefined || height === 0 || this.#compared.get(peer.name) === height) return;
    const block = await peer.ask<RpcBlock>("eth_getBlockByNumber", quantity(height), false);
    if (!block) return;
    this.#compared.set(peer.name, height);
    if (block.hash !== seen)
      this.problems.push(`${peer.name} showed ${block.hash} as block ${height}, which was ${seen}`);
  }

  #record(height: number, { hash, parentHash, transactions, extraData }: RpcBlock): SeenBlock {
    if (this.#head === 0) this.#first = height;
    const parent = this.#blocks.get(height - 1);
    if (parent && parent.hash !== parentHash)
      this.problems.push(`block ${height} follows ${parentHash}, and block ${height - 1} is ${parent.hash}`);
    const block = { height, hash, transactions, extraData, seenAt: performance.now() };
    this.#blocks.set(height, block);
    this.#head = height;
    return block;
  }

  /** Asks all peers for the blocks from `first` to `last`, and reports those that differ from what was recorded. */
  async differences(peers: readonly ChainPeer[], first: number, last: number): Promise<readonly string[]> {
    const differences: string[] = [];
    for (let from = first; from <= last; from += BATCH_BLOCKS) {
      const heights = Array.from({ length: Math.min(BATCH_BLOCKS, last + 1 - from) }, (_, index) => from + index);
      const found = await Promise.all(
        peers.flatMap((peer) => heights.map(async (height) => ({ peer, height, hash: await hashAt(peer, height) }))),
      );
      for (const { peer, height, hash } of found) {
        const seen = this.at(height)?.hash;
        if (hash !== seen) differences.push(`block ${height} is ${hash} at ${peer.name}, and was ${seen}`);
      }
    }
    return differences;
  }

  /** Returns the longest time without a new block between `from` and `to`, in milliseconds. */
  longestPause(from: number, to: number): number {
    let last = from;
    let longest = 0;
    for (const { seenAt } of this.#blocks.values()) {
      if (seenAt >= from) longest = Math.max(longest, Math.min(seenAt, to) - last);
      if (seenAt >= to) return longest;
      last = Math.max(last, seenAt);
    }
    return Math.max(longest, to - last);
  }
}

/** Retries until `TIMEOUT_MS`, because a missing answer does not mean that the peer has another block. */
async function hashAt({ ask: call }: ChainPeer, height: number): Promise<string | undefined> {
  const end = performance.now() + TIMEOUT_MS;
  for (;;) {
    const block = await call<{ readonly hash: string }>("eth_getBlockByNumber", quantity(height), false);
    if (block || performance.now() > end) return block?.hash;
    await delay(RETRY_MS);
  }
}
