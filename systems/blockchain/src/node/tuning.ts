/** Further node options that only `bitcoind`'s command line sets. All other nodes use the defaults. */
import type { SoftForkHeights } from "../consensus/soft-forks.ts";
import type { MempoolPolicy } from "../mempool/types.ts";
import type { NetworkOptions } from "../p2p/options.ts";
import type { WalletDefaults } from "../wallet/config.ts";

export interface NodeTuning {
  /** The folder of the chain's database, in the node's folder. Default: `chain`. */
  readonly chainFolder?: string;
  /** The file with the bans, in the node's folder. Default: `bans.json`. */
  readonly banFile?: string;
  /** Default: `.cookie` in the node's folder. */
  readonly cookiePath?: string;
  /** More users of JSON-RPC, as `rpcauth` names them: `user:salt$hash`. */
  readonly rpcUsers?: readonly string[];
  /** Addresses and subnets that may use JSON-RPC besides this machine, such as `10.0.0.0/8`. Default: all. */
  readonly rpcClients?: readonly string[] | undefined;
  /** How long a connection of JSON-RPC may be idle. Default: 30 seconds. */
  readonly rpcIdleMs?: number | undefined;
  /** Whether `getindexinfo` names the index of transactions, which always exists. Default: true. */
  readonly listsTransactionIndex?: boolean;
  /** With false, there are no wallets and none of their methods. */
  readonly hasWallets?: boolean;
  readonly walletDefaults?: WalletDefaults;
  /** With false, the wallets' payments wait until somebody submits them manually. Default: true. */
  readonly sendsPayments?: boolean;
  /** Wallets to load at the start, besides those that were loaded before. */
  readonly loadedWallets?: readonly string[] | undefined;
  /** With false, the mempool is not saved at shutdown. */
  readonly savesMempool?: boolean;
  /** The time at which the clock stands, until `setmocktime` changes it. */
  readonly mockTimeSeconds?: number | undefined;
  /** Heights at which soft forks begin, for tests of them. Default: the first block. */
  readonly softForks?: SoftForkHeights;
  readonly policy?: Partial<MempoolPolicy>;
  /** As `MinerOptions.minFeeRate`. */
  readonly blockMinFeeRate?: number | undefined;
  readonly peers?: Partial<NetworkOptions>;
}
