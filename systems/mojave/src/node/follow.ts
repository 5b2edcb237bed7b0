/**
 * Syncs a node's blocks from all its peers (sources) at once. Each is asked for the next blocks, and the first valid
 * answer is used. So a source that is silent, behind or wrong causes no delay, and the node never has to switch between
 * sources. Only blocks that a node has missed are fetched from one source at a time.
 */

import { pause } from "@coracle/base/async";
import { EvmError } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { BlockRejectedError, codeOf, MojaveError, messageOf } from "../errors.ts";
import type { BlocksResponse, SealedBlock } from "../feed/protocol.ts";
import type { SealedChain } from "./blocks.ts";
import type { Source } from "./sources.ts";

export interface FollowOptions {
  readonly blocks: Pick<SealedChain, "next" | "has" | "add" | "flush" | "investigate">;
  readonly logger: Logger;
}

/** If more blocks than this are missing, they are fetched from a single source. */
const MAX_SMALL_GAP = 8n;
const RETRY_MS = 100;
const REJECTED_RETRY_MS = 1_000;
/** How long to ignore a source that sent something invalid. */
const PENALTY_MS = 10_000;

export class Follower {
  readonly #options: FollowOptions;
  /** The source from which missed blocks are being fetched. */
  #fetching: Source | undefined;
  #lastAnswerAt = Number.NEGATIVE_INFINITY;
  #lastRejection: string | undefined;

  constructor(options: FollowOptions) {
    this.#options = options;
  }

  /** How long no source has given a valid answer. Infinite before the first. */
  get silentMs(): number {
    return performance.now() - this.#lastAnswerAt;
  }

  /** Requests blocks from this source until its signal aborts. Never rejects. */
  async follow(source: Source): Promise<void> {
    while (!source.signal.aborted) {
      if (this.#fetching) await pause(RETRY_MS, source.signal);
      else await this.#poll(source);
    }
  }

  async #poll(source: Source): Promise<void> {
    const { logger } = this.#options;
    try {
      const height = await this.#fetch(source, this.#options.blocks.next);
      if (source.height === undefined) logger.info("a source answers", { source: source.name, height: `${height}` });
      source.height = height;
      source.failure = undefined;
      this.#lastAnswerAt = performance.now();
    } catch (error) {
      if (source.signal.aborted) return;
      if (error instanceof BlockRejectedError) return this.#waitAfterRejection(source, error);
      this.#logFailure(source, error);
      const isLasting = codeOf(error) === "invalid" || (error instanceof EvmError && error.code === "unknown-rule");
      await pause(isLasting ? PENALTY_MS : RETRY_MS, source.signal);
    }
  }

  /** Resolves with the source's newest height. So do `#addBlocks` and `#addBlock`: it may rise while a block waits. */
  async #fetch(source: Source, from: bigint): Promise<bigint> {
    if (source.height !== undefined && source.height > from + MAX_SMALL_GAP) this.#fetching = source;
    try {
      const response = await source.client.blocks(from);
      const height = await this.#addBlocks(source, response, from);
      const isIdle = response.blocks.length === 0;
      // One empty answer at the same height is usual between two blocks.
      if (isIdle && (source.wasIdle || height !== source.height)) await this.#compareHead(source, height);
      source.wasIdle = isIdle;
      return height;
    } finally {
      if (this.#fetching === source) this.#fetching = undefined;
    }
  }

  /** A source that has nothing new may be on another branch, so its newest block is compared with the one here. */
  async #compareHead({ client }: Source, height: bigint): Promise<void> {
    const { blocks } = this.#options;
    const [newest] = blocks.has(height) ? (await client.blocks(height)).blocks : [];
    // For a known height, `add` only compares the two, and throws if they differ.
    if (newest && blocks.has(height)) blocks.add(height, newest);
  }

  async #addBlocks(source: Source, { height, blocks }: BlocksResponse, from: bigint): Promise<bigint> {
    // Treat this as an error. Otherwise the source's height would make this node seem behind.
    if (blocks.length === 0 && from <= height)
      throw new MojaveError(
        "missing",
        `It has block ${height}, but not block ${from}. If all sources have pruned it, empty this node's folder.`,
      );
    let latest = height;
    for (const [index, block] of blocks.entries()) {
      latest = await this.#addBlock(source, latest, from + BigInt(index), block);
      // Let JSON-RPC calls and probes run between blocks.
      await new Promise((resolve) => setImmediate(resolve));
    }
    // Backpressure: wait for the disk, or the blocks would pile up in memory.
    if (blocks.length > 0) await this.#options.blocks.flush();
    return latest;
  }

  /** Tries three times: the checker may first have to read Bitcoin, and only then find a forced transaction overdue. */
  async #addBlock(source: Source, knownHeight: bigint, number: bigint, block: SealedBlock): Promise<bigint> {
    const { blocks } = this.#options;
    for (let attempt = 1, height = knownHeight; ; attempt++) {
      try {
        blocks.add(number, block, height);
        return height;
      } catch (error) {
        if (!(error instanceof BlockRejectedError)) throw error;
        // The source is not at fault, and still takes transactions.
        source.height = height;
        source.failure = undefined;
        this.#lastAnswerAt = performance.now();
        if (attempt === 3) throw error;
        const fetch = async (from: bigint) => (from > height ? [] : (await source.client.blocks(from)).blocks);
        height = await this.#trackHeight(source, height, blocks.investigate(error, fetch));
      }
    }
  }

  /** Keeps the source's height current until `work` is done. Otherwise a node that stands still would seem in sync. */
  async #trackHeight(source: Source, knownHeight: bigint, work: Promise<void>): Promise<bigint> {
    const done = new AbortController();
    let height = knownHeight;
    const poll = async () => {
      // Without the pause, each short wait would leave a request behind, and a source takes only a few at once.
      while (await pause(RETRY_MS, done.signal)) {
        const response = await source.client.blocks(height + 1n);
        if (done.signal.aborted) return;
        height = response.height;
        source.height = height;
        this.#lastAnswerAt = performance.now();
      }
    };
    // Race once, not per answer: each race would keep its answer in memory until `work` is done, which may take hours.
    await Promise.race([work, poll()]).finally(() => done.abort());
    return height;
  }

  async #waitAfterRejection(source: Source, { code, message: reason }: BlockRejectedError): Promise<void> {
    const { logger } = this.#options;
    if (reason !== this.#lastRejection && code === "invalid") logger.error("the chain breaks a rule", { reason });
    else if (reason !== this.#lastRejection) logger.warn("waiting for Bitcoin", { reason });
    this.#lastRejection = reason;
    await pause(REJECTED_RETRY_MS, source.signal);
  }

  /** Logs a failure only when its reason has changed. */
  #logFailure(source: Source, error: unknown): void {
    const { logger } = this.#options;
    const fields = { source: source.name, reason: messageOf(error) };
    const isNew = messageOf(source.failure) !== fields.reason;
    source.height = undefined;
    source.failure = error;
    if (!isNew) return;
    const code = codeOf(error);
    if (code === "unreachable" || code === "missing") logger.warn("a source does not help", fields);
    else if (code === "invalid") logger.error("a source was refused", fields);
    else logger.error("a block could not be kept", fields);
  }
}
