/** All settings of `mojave-sequencer`. */
import { type ConfigOf, setting } from "@coracle/pod";
import { ASSUME_CURRENT, BITCOIN_OPTIONS } from "../bitcoin/access.ts";
import {
  defaultDir,
  HEALTH_OPTIONS,
  IGNORE_DAMAGE,
  IGNORED_OPTIONS,
  LOG_LEVEL,
  MIN_RETAIN_BLOCKS,
  NETWORK,
  NO_DAEMON,
} from "../options/common.ts";
import { CUSTODY, SIGNER_URLS } from "../options/custody.ts";
import { RPC_OPTIONS } from "../options/rpc.ts";
import { ADDRESS, ignored, PORT } from "../options/table.ts";
import { SETTLEMENT_OPTIONS } from "../settlement/settings.ts";

const HOUR_MS = 3_600_000;
/** Ethereum's timestamps are whole seconds and must increase. With faster blocks, the chain's time runs ahead for good. */
export const MIN_REAL_TIME_BLOCK_MS = 1000;
const MIN_BLOCK_MS = 10;
/** The alert for a rollup that stands still allows 30 s. */
const MAX_IDLE_BLOCK_MS = 25_000;
const DEVP2P = "blocks travel from sequencers and nodes over the feed, not over Ethereum's network";

export const DATADIR = {
  datadir: setting.string({
    placeholder: "<dir>",
    env: "ETHREX_DATADIR",
    help: "folder for the chain and the log",
    default: defaultDir("sequencer"),
  }),
};

export const SEQUENCER_OPTIONS = {
  ...DATADIR,
  ...NETWORK,
  block_time: setting.integer({
    placeholder: "<ms>",
    help: "milliseconds between blocks; below 1000 only with test coins, since the chain's time then runs ahead for good",
    default: 1000,
    min: MIN_BLOCK_MS,
    max: HOUR_MS,
  }),
  batch_time: setting.integer({
    placeholder: "<ms>",
    help: "milliseconds between batches",
    default: 100_000,
    min: 1000,
    max: HOUR_MS,
  }),
  "idle.blockTime": setting.integer({
    placeholder: "<ms>",
    env: "IDLE_BLOCK_TIME",
    help: "milliseconds between empty blocks after a leader has made 300; 0: as --block_time (default: as the rollup has it; a new one 15000)",
    min: 0,
    max: MAX_IDLE_BLOCK_MS,
  }),
  "idle.commitTime": setting.integer({
    placeholder: "<ms>",
    env: "IDLE_COMMIT_TIME",
    help: "milliseconds between commitments of such blocks; 0: with every batch (default: as the rollup has it; a new one 3600000)",
    min: 0,
    max: 24 * HOUR_MS,
  }),
  ...MIN_RETAIN_BLOCKS,
  maxTransactionGas: setting.integer({
    placeholder: "<gas>",
    env: "MAX_TRANSACTION_GAS",
    help: "the most gas of a transaction; 0 leaves only the block's limit (default: 16777216, or 0 if the rollup began without a cap)",
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
  }),
  minInSync: setting.integer({
    placeholder: "<count>",
    env: "MIN_IN_SYNC",
    help: "how many sequencers must have a block, including the leader; with 2, a lone sequencer stops",
    default: 1,
    min: 1,
    max: 100,
  }),
  maxClockJump: setting.integer({
    placeholder: "<ms>",
    env: "MAX_CLOCK_JUMP",
    help: "how far the chain's time may jump while no other sequencer answers (default: a minute; outside Kubernetes, a week)",
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
  }),
  fastFailover: setting.boolean({
    placeholder: "<boolean>",
    env: "FAST_FAILOVER",
    help: "replace a silent leader after a second; if false, when its Lease expires",
    default: true,
  }),
  membersTls: setting.boolean({
    placeholder: "<boolean>",
    env: "MEMBERS_TLS",
    help: "encrypt connections between sequencers",
    default: true,
  }),
  "http.addr": setting.custom({
    ...ADDRESS,
    env: "ETHREX_HTTP_ADDR",
    help: "address of JSON-RPC (default: 127.0.0.1; in Kubernetes, all)",
  }),
  "http.port": setting.integer({ ...PORT, env: "ETHREX_HTTP_PORT", help: "port of JSON-RPC", default: 18_545 }),
  ...RPC_OPTIONS,
  "p2p.addr": setting.custom({
    ...ADDRESS,
    help: "address where nodes get blocks (default: 127.0.0.1; in Kubernetes, all)",
  }),
  "p2p.port": setting.integer({ ...PORT, help: "port where nodes get blocks", default: 30_305 }),
  "replication.port": setting.integer({
    ...PORT,
    env: "REPLICATION_PORT",
    help: "port for the other sequencers",
    default: 30_306,
  }),
  ...IGNORE_DAMAGE,
  skipEntry: setting.string({
    placeholder: "<epoch:index>",
    env: "SKIP_ENTRY",
    help: "outside Kubernetes: skip this entry of the log, if it has stopped the sequencer",
  }),
  ...HEALTH_OPTIONS,
  "prover.address": setting.string({
    placeholder: "<urls>",
    env: "PROVER_ADDRESS",
    help: "addresses of provers, separated by commas; PROVER_TOKEN is their token, and PROVER_ACCOUNTS lists the accounts whose proofs count",
    default: "http://127.0.0.1:3900",
  }),
  ...BITCOIN_OPTIONS,
  ...ASSUME_CURRENT,
  ...SETTLEMENT_OPTIONS,
  ...CUSTODY,
  ...SIGNER_URLS,
  ...LOG_LEVEL,
  private_key: setting.string({
    placeholder: "<hex>",
    help: "the private key; other users can see it on the command line, so use the variable, or a file (env: PRIVATE_KEY_FILE)",
  }),
  ...NO_DAEMON,
  bootnodes: ignored(DEVP2P, "<enodes...>"),
  syncmode: ignored("a sequencer copies what it lacks from the leader", "<mode>"),
  "p2p.enabled": { ...setting.boolean({ placeholder: "[enabled]", help: DEVP2P }), isIgnored: true },
  "discovery.addr": ignored(DEVP2P, "<address>"),
  "discovery.port": ignored(DEVP2P, "<port>"),
  ...IGNORED_OPTIONS,
  "full_node.addresses": ignored("nodes ask for blocks themselves", "<urls>"),
  "authrpc.addr": ignored("only nodes have this interface", "<addr>"),
  "authrpc.port": ignored("only nodes have this interface", "<port>"),
  "authrpc.jwtsecret": ignored("only nodes have this interface", "<jwtsecret>"),
};

export type SequencerSettings = ConfigOf<typeof SEQUENCER_OPTIONS>;
