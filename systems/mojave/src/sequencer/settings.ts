/** All settings of `mojave-sequencer`. */

import { BITCOIN_OPTIONS, type BitcoinSettings } from "../bitcoin/access.ts";
import { HEALTH_OPTIONS, IGNORED_OPTIONS, LOG_LEVEL, NETWORK, NO_DAEMON } from "../options/common.ts";
import { CUSTODY, type CustodySettings, SIGNER_URLS } from "../options/custody.ts";
import { defaultDir } from "../options/data-dir.ts";
import { MIN_RETAIN_BLOCKS } from "../options/retention.ts";
import { RPC_OPTIONS, type RpcSettings } from "../options/rpc.ts";
import { boolean, host, integer, type OptionRow, port } from "../options/table.ts";
import { SETTLEMENT_OPTIONS, type SettlementSettings } from "../settlement/settings.ts";

const HOUR_MS = 3_600_000;
/** Ethereum's timestamps are whole seconds and must increase, so blocks are at least a second apart. */
const MIN_BLOCK_MS = 1000;
/** The alert for a rollup that stands still allows 30 s. */
const MAX_IDLE_BLOCK_MS = 25_000;
const DEVP2P = "blocks travel from sequencers and nodes over the feed, not over Ethereum's network";

/** The result of commander's `opts()`. */
export interface SequencerSettings extends BitcoinSettings, CustodySettings, RpcSettings, SettlementSettings {
  readonly datadir: string;
  readonly network: string;
  readonly block_time: number;
  readonly batch_time: number;
  readonly "idle.blockTime"?: number;
  readonly "idle.commitTime"?: number;
  readonly minRetainBlocks: number;
  readonly maxTransactionGas?: number;
  readonly minInSync: number;
  readonly fastFailover: boolean;
  readonly membersTls: boolean;
  readonly "http.addr"?: string;
  readonly "http.port": number;
  readonly "p2p.addr"?: string;
  readonly "p2p.port": number;
  readonly "replication.port": number;
  readonly "health.addr"?: string;
  readonly "health.port": number;
  readonly "log.level"?: string;
  readonly "prover.address": string;
  readonly private_key?: string;
  readonly daemon: boolean;
}

export const DATADIR: OptionRow = {
  flags: "--datadir <dir>",
  env: "ETHREX_DATADIR",
  help: "folder for the chain and the log",
  default: defaultDir("sequencer"),
};

export const SEQUENCER_OPTIONS: readonly OptionRow[] = [
  DATADIR,
  NETWORK,
  {
    flags: "--block_time <ms>",
    help: "milliseconds between blocks",
    default: 1000,
    parse: integer(MIN_BLOCK_MS, HOUR_MS),
  },
  { flags: "--batch_time <ms>", help: "milliseconds between batches", default: 100_000, parse: integer(1000, HOUR_MS) },
  {
    flags: "--idle.block-time <ms>",
    env: "IDLE_BLOCK_TIME",
    help: "milliseconds between empty blocks after 300 of them; 0: as --block_time (default: as the rollup has it; a new one 15000)",
    parse: integer(0, MAX_IDLE_BLOCK_MS),
  },
  {
    flags: "--idle.commit-time <ms>",
    env: "IDLE_COMMIT_TIME",
    help: "milliseconds between commitments of such blocks; 0: with every batch (default: as the rollup has it; a new one 3600000)",
    parse: integer(0, 24 * HOUR_MS),
  },
  MIN_RETAIN_BLOCKS,
  {
    flags: "--max-transaction-gas <gas>",
    env: "MAX_TRANSACTION_GAS",
    help: "the most gas of a transaction; 0 leaves only the block's limit (default: 16777216, or 0 if the rollup began without a cap)",
    parse: integer(0, Number.MAX_SAFE_INTEGER),
  },
  {
    flags: "--min-in-sync <count>",
    env: "MIN_IN_SYNC",
    help: "how many sequencers must have a block, including the leader; with 2, a lone sequencer stops",
    default: 1,
    parse: integer(1, 100),
  },
  {
    flags: "--fast-failover <boolean>",
    env: "FAST_FAILOVER",
    help: "replace a silent leader after a second; if false, when its Lease expires",
    default: true,
    parse: boolean,
  },
  {
    flags: "--members-tls <boolean>",
    env: "MEMBERS_TLS",
    help: "encrypt connections between sequencers",
    default: true,
    parse: boolean,
  },
  {
    flags: "--http.addr <address>",
    env: "ETHREX_HTTP_ADDR",
    help: "address of JSON-RPC (default: see below)",
    parse: host,
  },
  { flags: "--http.port <port>", env: "ETHREX_HTTP_PORT", help: "port of JSON-RPC", default: 18_545, parse: port },
  ...RPC_OPTIONS,
  { flags: "--p2p.addr <address>", help: "address where nodes get blocks (default: see below)", parse: host },
  { flags: "--p2p.port <port>", help: "port where nodes get blocks", default: 30_305, parse: port },
  {
    flags: "--replication.port <port>",
    env: "REPLICATION_PORT",
    help: "port for the other sequencers",
    default: 30_306,
    parse: port,
  },
  ...HEALTH_OPTIONS,
  {
    flags: "--prover.address <urls>",
    env: "PROVER_ADDRESS",
    help: "addresses of provers, separated by commas",
    default: "http://127.0.0.1:3900",
  },
  ...BITCOIN_OPTIONS,
  ...SETTLEMENT_OPTIONS,
  CUSTODY,
  SIGNER_URLS,
  LOG_LEVEL,
  {
    flags: "--private_key <hex>",
    help: "the private key; other users can see it on the command line, so set PRIVATE_KEY or PRIVATE_KEY_FILE instead",
  },
  NO_DAEMON,
  { flags: "--bootnodes <enodes...>", help: "", ignored: DEVP2P },
  { flags: "--syncmode <mode>", help: "", ignored: "a sequencer copies what it lacks from the leader" },
  { flags: "--p2p.enabled [enabled]", help: "", parse: boolean, ignored: DEVP2P },
  { flags: "--discovery.addr <address>", help: "", ignored: DEVP2P },
  { flags: "--discovery.port <port>", help: "", ignored: DEVP2P },
  ...IGNORED_OPTIONS,
  { flags: "--full_node.addresses <urls>", help: "", ignored: "nodes ask for blocks themselves" },
  ...["addr", "port", "jwtsecret"].map((name) => ({
    flags: `--authrpc.${name} <${name}>`,
    help: "",
    ignored: "only nodes have this interface",
  })),
];
