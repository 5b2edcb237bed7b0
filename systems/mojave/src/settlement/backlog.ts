/**
 * Throttles block size while too much transaction data waits to be published on Bitcoin. Unpublished blocks can't be
 * rebuilt from Bitcoin, and withdrawals wait behind them.
 */
import { setImmediate } from "node:timers/promises";
import { pause } from "@coracle/base/async";
import type { Block, Chain, ChainNode, Hash } from "@coracle/evm";
import type { LeaderTask, Term } from "../leader/task.ts";
import { firstHeight } from "../records/first-height.ts";
import { recordNames } from "../records/names.ts";
import { policyIn } from "../records/policy.ts";
import type { Records } from "../records/records.ts";
import { recordedFinality } from "./status.ts";

export interface BacklogOptions {
  /** Maximum size of unpublished transactions before blocks are throttled. Infinity: no limit. */
  readonly maxBytes: number;
  /** How often to look. Default: 1 s. */
  readonly pollMs?: number;
}

/**
 * About half of what Bitcoin takes: nodes keep 400 KB of one chain of transactions, for a block every ten minutes.
 * @limit mojave: transaction bytes added to blocks per second, while the backlog exceeds `BITCOIN_MAX_BACKLOG` |
 * further transactions wait. Those with the highest tip are included first
 */
export const THROTTLED_BYTES_PER_SECOND = 300;
/** The token bucket's capacity. The largest transaction fits in it. */
const BUCKET_BYTES = 256 << 10;
/** The share of the limit at which the blocks get their full size again. */
const LOW_WATERMARK = 0.9;
const BLOCKS_AT_ONCE = 64n;

const sizeOf = ({ transactions }: Block): number => transactions.reduce((sum, { encoded }) => sum + encoded.length, 0);

/** Whether the blocks' data goes to Bitcoin. A rollup that has never reached a Bitcoin node does not wait for one. */
export const isPublishing = (records: Records): boolean =>
  policyIn(records).dataFrom > 0 && records.get(recordNames.settlement) !== undefined;

/** The height of the first block whose data is still to be published, if those up to `committed` are on Bitcoin. */
export const firstUnpublished = (records: Records, committed: bigint): bigint =>
  BigInt(Math.max(Number(committed) + 1, policyIn(records).dataFrom));

export const createBacklogTask = ({ maxBytes, pollMs = 1_000 }: BacklogOptions): LeaderTask => ({
  name: "backlog",
  isVital: false,
  async run(term) {
    const { records, chain, signal } = term;
    const backlog = new Backlog(chain);
    for (; !signal.aborted; await pause(pollMs, signal)) {
      const isLimited = Number.isFinite(maxBytes) && isPublishing(records);
      const from = isLimited && firstUnpublished(records, recordedFinality(records).safe);
      await recordThrottling(term, from === false ? 0 : await backlog.measure(from, maxBytes, signal), maxBytes);
    }
  },
});

/** Records whether blocks are throttled, so that every status shows it and the next leader throttles at once. */
async function recordThrottling({ records, record, logger }: Term, bytes: number, maxBytes: number): Promise<void> {
  const wasThrottled = records.get(recordNames.throttled) !== undefined;
  const isThrottled = bytes > (wasThrottled ? LOW_WATERMARK : 1) * maxBytes;
  if (isThrottled === wasThrottled) return;
  const reason = `blocks take only ${THROTTLED_BYTES_PER_SECOND} bytes a second, because Bitcoin is behind by more than ${maxBytes} bytes of transactions (BITCOIN_MAX_BACKLOG)`;
  if (isThrottled) logger.warn("the blocks slow down", { reason });
  else logger.info("the blocks have their full size again");
  await record([[recordNames.throttled, isThrottled ? Buffer.from(reason) : undefined]]);
}

/** The size of the transactions from some block on. Each block is read only once, unless Bitcoin undoes its commitment. */
class Backlog {
  readonly #chain: Chain;
  #blocks: { readonly height: bigint; readonly bytes: number }[] = [];
  #from = 0n;
  #next = 0n;

  constructor(chain: Chain) {
    this.#chain = chain;
  }

  /** Stops counting above `maxBytes`. */
  async measure(from: bigint, maxBytes: number, signal: AbortSignal): Promise<number> {
    const { reader } = this.#chain;
    this.#blocks = from < this.#from ? [] : this.#blocks.filter(({ height }) => height >= from);
    if (from < this.#from || from > this.#next) this.#next = from;
    this.#from = from;
    let sum = this.#blocks.reduce((total, { bytes }) => total + bytes, 0);
    if (this.#next < firstHeight(this.#chain)) this.#next = firstHeight(this.#chain);
    for (; this.#next <= this.#chain.head.number && sum <= maxBytes && !signal.aborted; this.#next++) {
      const block = reader.block(reader.hashAt(this.#next) as Hash);
      const bytes = block ? sizeOf(block) : 0;
      if (bytes > 0) this.#blocks.push({ height: this.#next, bytes });
      sum += bytes;
      if (bytes > 0 || this.#next % BLOCKS_AT_ONCE === 0n) await setImmediate();
    }
    return sum;
  }
}

/** The sizes of the transactions that wait, in the order in which a block takes them. */
export function* waitingSizes({ pool }: ChainNode): Generator<number> {
  const best = pool.best();
  for (let entry = best.peek(); entry; entry = best.peek()) {
    yield entry.size;
    best.take();
  }
}

/** A token bucket for the bytes of the leader's blocks. */
export class Throttle {
  #availableBytes = 0;
  #lastAt: number | undefined;

  /**
   * Maximum size of the transactions in a block made at `now`, in monotonic milliseconds. Stops before the first of
   * `sizes` that does not fit. Otherwise smaller transactions with lower tips would use up the budget saved for it.
   */
  allowance(records: Records, now: number, sizes: Iterable<number>): number {
    const isThrottled = records.get(recordNames.throttled) !== undefined;
    const refillBytes = ((now - (this.#lastAt ?? now)) / 1000) * THROTTLED_BYTES_PER_SECOND;
    this.#availableBytes = isThrottled ? Math.min(BUCKET_BYTES, this.#availableBytes + refillBytes) : 0;
    this.#lastAt = now;
    if (!isThrottled) return Number.POSITIVE_INFINITY;
    if (this.#availableBytes === BUCKET_BYTES) return BUCKET_BYTES;
    let bytes = 0;
    for (const size of sizes) {
      if (bytes + size > this.#availableBytes) break;
      bytes += size;
    }
    return bytes;
  }

  spend(block: Block): void {
    this.#availableBytes = Math.max(0, this.#availableBytes - sizeOf(block));
  }
}
