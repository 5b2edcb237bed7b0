/**
 * Sends transactions to peers again. The first time, a transaction reaches only the peers that are connected at that
 * moment. So the node that received it from a client repeats it until it is in a block. This matters most for a node
 * that is not a validator, because it makes no blocks itself.
 */
import { type Bytes, type Hash, toHex } from "@coracle/evm";

/** How many blocks to wait before sending a transaction again. Normally one of the next blocks contains it. */
const BLOCKS_BETWEEN = 5n;
/** More transactions take turns. None may be left out, because its sender's later ones would wait for its nonce. */
const MAX_REPEATS_PER_BLOCK = 200;
/** Bounds the memory of replaced and dropped transactions while no block comes. */
const PRUNE_AFTER_BYTES = 4 * 1024 * 1024;

export interface RebroadcastOptions {
  readonly broadcast: (raw: Bytes) => void;
  readonly isWaiting: (hash: Hash) => boolean;
}

export class Rebroadcaster {
  readonly #options: RebroadcastOptions;
  /** In the order in which they were last sent. */
  readonly #waiting = new Map<string, { readonly hash: Hash; readonly raw: Bytes; readonly sentAt: bigint }>();
  #addedBytes = 0;

  constructor(options: RebroadcastOptions) {
    this.#options = options;
  }

  add(hash: Hash, raw: Bytes, height: bigint): void {
    this.#enqueue(hash, raw, height);
    this.#addedBytes += raw.length;
    if (this.#addedBytes > PRUNE_AFTER_BYTES) this.#prune();
  }

  onBlock(height: bigint): void {
    this.#prune();
    const due = [...this.#waiting.values()].filter(({ sentAt }) => height - sentAt >= BLOCKS_BETWEEN);
    for (const { hash, raw } of due.slice(0, MAX_REPEATS_PER_BLOCK)) {
      this.#options.broadcast(raw);
      this.#enqueue(hash, raw, height);
    }
  }

  #enqueue(hash: Hash, raw: Bytes, sentAt: bigint): void {
    const key = toHex(hash);
    this.#waiting.delete(key);
    this.#waiting.set(key, { hash, raw, sentAt });
  }

  #prune(): void {
    this.#addedBytes = 0;
    for (const [key, { hash }] of this.#waiting) if (!this.#options.isWaiting(hash)) this.#waiting.delete(key);
  }
}
