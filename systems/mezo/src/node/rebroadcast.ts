/**
 * Sends transactions to peers again. The first time, a transaction reaches only the peers that are connected at that
 * moment. So the node that received it from a client repeats it until it is in a block. This matters most for a node
 * that is not a validator, because it makes no blocks itself.
 */
import { type Bytes, type Hash, toHex } from "@coracle/evm";

/** How many blocks to wait before sending a transaction again. Normally one of the next blocks contains it. */
const BLOCKS_BETWEEN = 5n;
/** The maximum number of transactions to repeat. If there are more, the oldest ones are no longer repeated. */
const MAX_TRANSACTIONS = 1000;

export interface RebroadcastOptions {
  readonly broadcast: (raw: Bytes) => void;
  readonly isWaiting: (hash: Hash) => boolean;
}

export class Rebroadcaster {
  readonly #options: RebroadcastOptions;
  readonly #waiting = new Map<string, { readonly hash: Hash; readonly raw: Bytes; readonly since: bigint }>();

  constructor(options: RebroadcastOptions) {
    this.#options = options;
  }

  add(hash: Hash, raw: Bytes, height: bigint): void {
    this.#waiting.set(toHex(hash), { hash, raw, since: height });
    const [oldest] = this.#waiting.keys();
    if (oldest !== undefined && this.#waiting.size > MAX_TRANSACTIONS) this.#waiting.delete(oldest);
  }

  onBlock(height: bigint): void {
    for (const [name, { hash, raw, since }] of this.#waiting)
      if (!this.#options.isWaiting(hash)) this.#waiting.delete(name);
      else if (height > since && (height - since) % BLOCKS_BETWEEN === 0n) this.#options.broadcast(raw);
  }
}
