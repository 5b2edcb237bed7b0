/** The options of `openMiner`, and their defaults. */
import { type Logger, type PodClock, silentLogger, systemClock } from "@coracle/pod";
import type { Chain } from "../chain/types.ts";
import type { Mempool } from "../mempool/types.ts";
import type { MiningPolicy } from "./types.ts";

export interface MinerOptions {
  readonly chain: Chain;
  readonly mempool: Mempool;
  /** The script that blocks pay. The background miner waits until there is one. */
  readonly script?: Buffer;
  /** The number of threads. Default: 1, so that a laptop stays usable. */
  readonly workers?: number;
  /** The share of each thread's time to use, from 0 to 1. Default: a quarter. */
  readonly cpuShare?: number;
  /**
   * The lowest fee rate of what gets into a block, in satoshis per 1000 virtual bytes. It counts for a transaction
   * together with its ancestors, after `prioritise`. Default: 1000, or the mempool's minimum for relaying if that is lower.
   */
  readonly minFeeRate?: number | undefined;
  /** Default: `always`. */
  readonly policy?: MiningPolicy;
  /**
   * Whether blocks of other nodes are being fetched. The background miner waits meanwhile. Default: whether a header
   * with more work than the tip is known. It is better to pass a function that knows the peers: headers whose blocks
   * nobody delivers must not stop a miner for good.
   */
  readonly isSyncing?: () => boolean;
  readonly logger?: Logger;
  readonly clock?: MinerClock;
}

export type MinerClock = Pick<PodClock, "now" | "wallMs" | "after">;

export type ResolvedMinerOptions = Required<Omit<MinerOptions, "script" | "minFeeRate">> &
  Pick<MinerOptions, "minFeeRate">;

export const resolve = (options: MinerOptions): ResolvedMinerOptions => ({
  chain: options.chain,
  mempool: options.mempool,
  workers: options.workers ?? 1,
  cpuShare: Math.max(0.01, Math.min(options.cpuShare ?? 0.25, 1)),
  minFeeRate: options.minFeeRate,
  policy: options.policy ?? { kind: "always" },
  isSyncing: options.isSyncing ?? (() => options.chain.bestHeader.work > options.chain.tip.work),
  logger: options.logger ?? silentLogger,
  clock: options.clock ?? systemClock,
});
