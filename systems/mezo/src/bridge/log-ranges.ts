/**
 * Reads logs in ranges that the provider accepts. Providers limit the blocks of a request, its results or its time, and
 * each words its refusal in its own way: "query returned more than 10000 results" (-32005), "range 1000000 exceeds
 * limit of 10000" (-32602), "You can make eth_getLogs requests with up to a 500 block range" (-32600). So no message is
 * parsed: every failure but a rate limit makes the range smaller, and successes make it larger again.
 */
import { toQuantity } from "@coracle/evm";
import { codeOf, RateLimited } from "../errors.ts";
import type { EthereumNode } from "./ethereum-node.ts";

export interface LogFilter {
  readonly address: string;
  readonly topics: readonly (string | readonly string[] | null)[];
}

const MAX_BLOCKS = 2 ** 20;
/** The range doubles after this many successful requests. */
const ANSWERS_BEFORE_GROWING = 16;
/** After this many rate limit errors in a row the range shrinks too: the provider may be charging by its size. */
const MAX_RATE_LIMITS = 8;

export class LogRanges {
  readonly #node: EthereumNode;
  readonly #filter: LogFilter;
  readonly #batchSize: number;
  #rangeSize = MAX_BLOCKS;
  #successes = 0;
  #rateLimits = 0;

  /** `batchSize` is the number of blocks to try after a larger range was refused. */
  constructor(node: EthereumNode, filter: LogFilter, batchSize: number) {
    this.#node = node;
    this.#filter = filter;
    this.#batchSize = batchSize;
  }

  /**
   * Reads from block `to` back towards `lowestBlock`, as far as one request goes. Resolves with the first block that it
   * covers, and the unchecked answer. Rejects if the node does not answer, or refuses even a single block.
   */
  async readBackwards(
    lowestBlock: number,
    to: number,
    signal: AbortSignal,
  ): Promise<{ from: number; answer: unknown }> {
    for (;;) {
      const from = Math.max(lowestBlock, to + 1 - this.#rangeSize);
      try {
        const range = { fromBlock: toQuantity(from), toBlock: toQuantity(to) };
        const answer = await this.#node.request("eth_getLogs", [{ ...this.#filter, ...range }], signal);
        if (++this.#successes % ANSWERS_BEFORE_GROWING === 0)
          this.#rangeSize = Math.min(this.#rangeSize * 2, MAX_BLOCKS);
        this.#rateLimits = 0;
        return { from, answer };
      } catch (error) {
        if (error instanceof RateLimited && ++this.#rateLimits % MAX_RATE_LIMITS !== 0) throw error;
        this.shrink(to + 1 - from);
        if (from === to || codeOf(error) !== "invalid") throw error;
      }
    }
  }

  /** Halves the range after a request for this many blocks has failed, or its answer was truncated. */
  shrink(blocks: number): void {
    this.#rangeSize = Math.min(this.#batchSize, Math.ceil(blocks / 2));
    this.#successes = 0;
  }
}
