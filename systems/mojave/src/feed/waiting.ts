/**
 * Tells nodes about transactions that wait for a block. So a wallet behind a load balancer gets the same next nonce
 * from every node. It also saves time: a node that already knows a transaction need not recover its sender when the
 * block comes.
 */
import { randomInt } from "node:crypto";
import type { Bytes, ChainNode } from "@coracle/evm";

export interface PendingResponse {
  /** Pass this in the next request. */
  readonly end: bigint;
  readonly raw: readonly Bytes[];
}

/** Maximum number of transactions kept for followers that were briefly disconnected. */
const MAX_TRANSACTIONS = 4096;
const MAX_BYTES = 8 << 20;
/** Maximum number of transactions per answer. */
const MAX_ANNOUNCED = 256;

export class WaitingTransactions {
  readonly #node: Pick<ChainNode, "pool" | "service">;
  readonly #unsubscribe: () => void;
  #transactions: Bytes[] = [];
  #bytes = 0;
  /**
   * The number of the first transaction that is kept. It starts at a random value, so that followers notice a restart.
   */
  #first = randomInt(2 ** 40);

  constructor(node: Pick<ChainNode, "pool" | "service">) {
    this.#node = node;
    this.#unsubscribe = node.service.subscribe((event) => {
      if (event.type !== "pending") return;
      for (const hash of event.transactions) {
        const raw = node.pool.get(hash)?.encoded;
        if (raw) this.#append(raw);
      }
    });
  }

  get end(): number {
    return this.#first + this.#transactions.length;
  }

  /** Calls the listener when a transaction was added. */
  subscribe(listener: () => void): () => void {
    return this.#node.service.subscribe(({ type }) => {
      if (type === "pending") listener();
    });
  }

  /** The transactions from this number on. If the number is unknown here, all that are kept. */
  since(number: bigint): PendingResponse {
    const isKnown = number >= this.#first && number <= this.end;
    const start = isKnown ? Number(number) - this.#first : 0;
    const raw = this.#transactions.slice(start, start + MAX_ANNOUNCED);
    return { end: BigInt(this.#first + start + raw.length), raw };
  }

  stop(): void {
    this.#unsubscribe();
  }

  #append(raw: Bytes): void {
    this.#transactions.push(raw);
    this.#bytes += raw.length;
    if (this.#transactions.length <= MAX_TRANSACTIONS && this.#bytes <= MAX_BYTES) return;
    // Remove half of them at once, since removing any means moving the rest.
    const dropped = this.#transactions.splice(0, Math.ceil(this.#transactions.length / 2));
    this.#first += dropped.length;
    this.#bytes -= dropped.reduce((sum, { length }) => sum + length, 0);
  }
}
