/** The options of `openChain`, and their defaults. */
import { type Logger, type PodClock, silentLogger, systemClock } from "@coracle/pod";
import type { Network } from "../consensus/params.ts";
import type { IndexOptions } from "./blocks/index-rows.ts";
import type { Rules } from "./rules.ts";
import type { DamageOptions, Database } from "./store/database.ts";
import type { PruneMode } from "./types.ts";

export interface ChainOptions {
  /** The folder for the database alone. Created if it does not exist. */
  readonly dir: string;
  readonly network: Network;
  /** What makes a block valid; see `consensusRules`. */
  readonly rules: Rules;
  readonly logger?: Logger;
  readonly clock?: ChainClock;
  /** Memory for the cache of coins. Default: 64 MiB. */
  readonly coinCacheBytes?: number;
  /** Memory for LevelDB's own cache. Default: 16 MiB. */
  readonly databaseCacheBytes?: number;
  /**
   * Disk space to keep free: LevelDB needs some even to delete data. Default: 64 MiB, or an eighth of a smaller disk.
   */
  readonly diskReserveBytes?: number;
  readonly indexes?: Partial<IndexOptions>;
  /** The trusted hash of a UTXO snapshot, in internal byte order. A new node accepts no blocks until that is loaded. */
  readonly snapshotHash?: Buffer | undefined;
  /** Which blocks may be pruned. Default: none. */
  readonly prune?: PruneMode;
  /** The maximum number of headers off the active branch. Default: 200,000, which take about 50 MB. */
  readonly maxSideHeaders?: number;
  /** How far headers may be ahead of the active branch. Default: 500,000, which take about 125 MB. */
  readonly maxHeadersAhead?: number;
  /** From this many to twice as many headers of the active branch stay in memory. Default: 1,000. */
  readonly recentHeaders?: number;
  /** The `RewardIndex` is made for scripts with at least this many transactions. Default: 1,000. */
  readonly minRewardHistory?: number;
  readonly damage?: DamageOptions | undefined;
  /** Replaces the function that opens the database. Tests use it to simulate failures. */
  readonly open?: () => Promise<Database>;
}

/** `wallMs` is what the times in headers are compared with. */
export type ChainClock = Pick<PodClock, "wallMs" | "after">;

export type ResolvedOptions = Required<Omit<ChainOptions, "open" | "damage" | "indexes" | "snapshotHash">> & {
  readonly indexes: IndexOptions;
  readonly snapshotHash: Buffer | undefined;
};

const MIB = 2 ** 20;

/** `diskBytes` is the size of the disk that holds `dir`. */
export const resolve = (options: ChainOptions, diskBytes: number): ResolvedOptions => ({
  dir: options.dir,
  network: options.network,
  rules: options.rules,
  logger: options.logger ?? silentLogger,
  clock: options.clock ?? systemClock,
  coinCacheBytes: options.coinCacheBytes ?? 64 * MIB,
  databaseCacheBytes: options.databaseCacheBytes ?? 16 * MIB,
  diskReserveBytes: options.diskReserveBytes ?? Math.min(64 * MIB, diskBytes / 8),
  indexes: { transactions: options.indexes?.transactions ?? true, scripts: options.indexes?.scripts ?? true },
  snapshotHash: options.snapshotHash,
  prune: options.prune ?? { kind: "off" },
  maxSideHeaders: options.maxSideHeaders ?? 200_000,
  maxHeadersAhead: options.maxHeadersAhead ?? 500_000,
  recentHeaders: options.recentHeaders ?? 1_000,
  minRewardHistory: options.minRewardHistory ?? 1_000,
});
