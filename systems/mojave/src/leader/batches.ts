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
 * What a prover can handle: these batches have witnesses of at most 256 MiB, whatever the transactions read. A single
 * block above a limit becomes a batch of its own. Empty blocks add little to a witness, so they never end a batch early.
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
  #before: Batch | undefined;
  #last = 0n;
  #gas = 0n;
  #bytes = 0;
  #busy = 0;

  constructor(chain: Chain, limits: BatchLimits, before: Batch | undefined) {
    this.#chain = chain;
    this.#limits = limits;
    this.begin(before);
  }

  /** Starts again after this batch. */
  begin(before: Batch | undefined): void {
    this.#before = before;
    this.#last = this.#parent;
    this.#gas = 0n;
    this.#bytes = 0;
    this.#busy = 0;
  }

  get #parent(): bigint {
    return this.#before?.last ?? 0n;
  }

  /** Undefined if there are no new blocks, or no batch is due. One is due at once when it has block `endHeight`. */
  next(batchMs: number, endHeight: bigint): Batch | undefined {
    const { head, reader } = this.#chain;
    while (this.#last < head.number) {
      const block = reader.block(reader.hashAt(this.#last + 1n) as Hash) as Block;
      const isFirst = this.#last === this.#parent;
      if (!this.#takes(block) && !isFirst) return this.#batch();
      this.#last++;
    }
    if (this.#last === this.#parent) return undefined;
    if (this.#parent < endHeight && endHeight <= this.#last) return this.#batch();
    const begin = reader.header(reader.hashAt(this.#parent + 1n) as Hash)?.timestamp ?? head.timestamp;
    return Number(head.timestamp - begin) * 1000 >= batchMs ? this.#batch() : undefined;
  }

  #takes({ header, transactions }: Block): boolean {
    this.#gas += header.gasUsed;
    this.#bytes += transactions.reduce((sum, { encoded }) => sum + encoded.length, 0);
    if (!isEmpty(header)) this.#busy++;
    const { gas, bytes, blocks, busyBlocks } = this.#limits;
    const hasRoom = this.#gas <= gas && this.#bytes <= bytes && this.#busy <= busyBlocks;
    return hasRoom && this.#last - this.#parent < BigInt(blocks);
  }

  #batch(): Batch {
    const { reader } = this.#chain;
    const hash = reader.hashAt(this.#last) as Hash;
    return {
      number: (this.#before?.number ?? 0n) + 1n,
      first: this.#parent + 1n,
      last: this.#last,
      parentHash: reader.hashAt(this.#parent) as Hash,
      hash,
      stateRoot: reader.header(hash)?.stateRoot as Hash,
    };
  }
}
