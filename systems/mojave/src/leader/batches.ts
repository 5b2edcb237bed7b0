/** The leader's task that combines blocks into batches, which are proven and committed to Bitcoin as a whole. */
import { type Block, type Chain, EMPTY, type Hash, toInteger } from "@coracle/evm";
import { type Batch, encodeBatch, lastBatch } from "../batch/batch.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { isEmpty } from "./idle.ts";
import type { LeaderTask } from "./task.ts";

export interface BatchLimits {
  readonly blocks: number;
  /** Maximum number of blocks with transactions or mints. */
  readonly busyBlocks: number;
  readonly gas: bigint;
  /** The size of the transactions. */
  readonly bytes: number;
}

export interface BatchOptions {
  /**
   * The longest time that a block waits for its batch. It is measured by the timestamps of blocks, so a new leader
   * continues the rhythm.
   */
  readonly batchMs: number;
  readonly limits: BatchLimits;
}

export const MAX_BUSY_BLOCKS = 256;

/**
 * What a prover can handle: these batches have witnesses of at most 256 MiB, whatever the transactions read. A block
 * above a limit becomes a batch of its own. Empty blocks add little to a witness, so they never end a batch early.
 */
export const batchLimits = (batchMs: number, blockMs: number): BatchLimits => ({
  blocks: Math.max(MAX_BUSY_BLOCKS, Math.ceil(batchMs / blockMs) + 2),
  busyBlocks: MAX_BUSY_BLOCKS,
  gas: 450_000_000n,
  bytes: 8 << 20,
});

export const createBatchProducer = ({ batchMs, limits }: BatchOptions): LeaderTask => ({
  name: "batches",
  isVital: false,
  async run({ signal, chain, records, record, nextChange, logger, epoch }) {
    const openBatch = new OpenBatch(chain, limits, lastBatch(records));
    while (!signal.aborted) {
      const batch = openBatch.next(batchMs, toInteger(records.get(recordNames.batchWanted) ?? EMPTY));
      if (!batch) {
        await nextChange(batchMs);
        continue;
      }
      await record([[recordNames.batch(batch.number), encodeBatch(batch)]]);
      openBatch.begin(batch);
      const { number, first, last } = batch;
      logger.info("batch", { batch: String(number), first: String(first), last: String(last), epoch });
    }
  },
});

/** The number of blocks that are in no batch yet. */
export const blocksBehind = (records: Records, height: bigint): bigint => height - (lastBatch(records)?.last ?? 0n);

/** The blocks after the last batch. Each is read only once. */
class OpenBatch {
  readonly #chain: Chain;
  readonly #limits: BatchLimits;
  #previousBatch: Batch | undefined;
  #lastHeight = 0n;
  #gas = 0n;
  #bytes = 0;
  #busyBlocks = 0;

  constructor(chain: Chain, limits: BatchLimits, before: Batch | undefined) {
    this.#chain = chain;
    this.#limits = limits;
    this.begin(before);
  }

  begin(previousBatch: Batch | undefined): void {
    this.#previousBatch = previousBatch;
    this.#lastHeight = this.#parentHeight;
    this.#gas = 0n;
    this.#bytes = 0;
    this.#busyBlocks = 0;
  }

  get #parentHeight(): bigint {
    return this.#previousBatch?.last ?? 0n;
  }

  /** Returns the next batch once it is full, is `batchMs` old, or includes block `endHeight`. Otherwise undefined. */
  next(batchMs: number, endHeight: bigint): Batch | undefined {
    const { head, reader } = this.#chain;
    while (this.#lastHeight < head.number) {
      const block = reader.block(reader.hashAt(this.#lastHeight + 1n) as Hash) as Block;
      const isFirst = this.#lastHeight === this.#parentHeight;
      if (!this.#addAndCheckFit(block) && !isFirst) return this.#toBatch();
      this.#lastHeight++;
    }
    if (this.#lastHeight === this.#parentHeight) return undefined;
    if (this.#parentHeight < endHeight && endHeight <= this.#lastHeight) return this.#toBatch();
    const begin = reader.header(reader.hashAt(this.#parentHeight + 1n) as Hash)?.timestamp ?? head.timestamp;
    return Number(head.timestamp - begin) * 1000 >= batchMs ? this.#toBatch() : undefined;
  }

  /** Adds the block to the totals, and returns whether they are still within the limits. */
  #addAndCheckFit({ header, transactions }: Block): boolean {
    this.#gas += header.gasUsed;
    this.#bytes += transactions.reduce((sum, { encoded }) => sum + encoded.length, 0);
    if (!isEmpty(header)) this.#busyBlocks++;
    const { gas, bytes, blocks, busyBlocks } = this.#limits;
    const hasRoom = this.#gas <= gas && this.#bytes <= bytes && this.#busyBlocks <= busyBlocks;
    return hasRoom && this.#lastHeight - this.#parentHeight < BigInt(blocks);
  }

  #toBatch(): Batch {
    const { reader } = this.#chain;
    const hash = reader.hashAt(this.#lastHeight) as Hash;
    return {
      number: (this.#previousBatch?.number ?? 0n) + 1n,
      first: this.#parentHeight + 1n,
      last: this.#lastHeight,
      parentHash: reader.hashAt(this.#parentHeight) as Hash,
      hash,
      stateRoot: reader.header(hash)?.stateRoot as Hash,
    };
  }
}
