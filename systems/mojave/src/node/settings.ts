/** All settings of `mojave-node`. */

import { BITCOIN_OPTIONS, type BitcoinSettings, FIRST_REVEAL, FROM_HEIGHT } from "../bitcoin/access.ts";
import { HEALTH_OPTIONS, IGNORED_OPTIONS, LOG_LEVEL, NETWORK, NO_DAEMON } from "../options/common.ts";
import { defaultDir } from "../options/data-dir.ts";
import { MIN_RETAIN_BLOCKS } from "../options/retention.ts";
import { namespaces, RPC_OPTIONS, type RpcSettings } from "../options/rpc.ts";
import { boolean, host, integer, type OptionRow, port } from "../options/table.ts";

const DEVP2P = "blocks come over the feed, not over Ethereum's network";

/** The result of commander's `opts()`. */
export interface NodeSettings extends RpcSettings, BitcoinSettings {
  readonly datadir: string;
  readonly network: string;
  readonly minRetainBlocks: number;
  readonly archive?: boolean;
  readonly bootnodes: readonly string[];
  readonly fromBitcoin?: boolean;
  readonly requireChecks?: boolean;
  readonly fromHeight?: number;
  readonly firstReveal?: string;
  readonly "bitcoin.confirmations": number;
  readonly "sequencer.address"?: string;
  readonly "http.addr"?: string;
  readonly "http.port": number;
  readonly "authrpc.addr": string;
  readonly "authrpc.port": number;
  readonly "authrpc.api"?: readonly string[];
  readonly "authrpc.jwtsecret": string;
  readonly "p2p.enabled": boolean;
  readonly "p2p.addr"?: string;
  readonly "p2p.port": number;
  readonly "health.addr"?: string;
  readonly "health.port": number;
  readonly "log.level"?: string;
  readonly daemon: boolean;
}

export const NODE_OPTIONS: readonly OptionRow[] = [
  { flags: "--datadir <dir>", env: "ETHREX_DATADIR", help: "folder for the chain", default: defaultDir("node") },
  NETWORK,
  MIN_RETAIN_BLOCKS,
  {
    flags: "--archive [enabled]",
    env: "ARCHIVE",
    help: "keep the state of every kept block from now on, not only of the last 128; false deletes an archive",
    parse: boolean,
  },
  {
    flags: "--bootnodes <enodes...>",
    env: "ETHREX_BOOTNODES",
    help: "sequencers and nodes to follow: enode URLs, or HOST:PORT with their --p2p.port",
    default: [],
  },
  ...BITCOIN_OPTIONS,
  {
    flags: "--require-checks [enabled]",
    env: "REQUIRE_CHECKS",
    help: "refuse coins that were paid out before the sequencers switched the checks on; for rollups that began with them",
    parse: boolean,
  },
  {
    flags: "--from-bitcoin",
    help: "follow no other node, but execute the blocks that are on Bitcoin; the next three options are for this",
  },
  FROM_HEIGHT,
  FIRST_REVEAL,
  {
    flags: "--bitcoin.confirmations <n>",
    env: "BITCOIN_CONFIRMATIONS",
    help: "how many confirmations a commitment needs before its blocks are executed",
    default: 6,
    parse: integer(1, 144),
  },
  {
    flags: "--sequencer.address <account>",
    env: "SEQUENCER_ADDRESS",
    help: "the account that signs blocks (default: the signer of the first received block)",
  },
  {
    flags: "--http.addr <address>",
    env: "ETHREX_HTTP_ADDR",
    help: "address of JSON-RPC (default: see below)",
    parse: host,
  },
  {
    flags: "--http.port <port>",
    env: "ETHREX_HTTP_PORT",
    help: "port of JSON-RPC, for HTTP and WebSocket",
    default: 8545,
    parse: port,
  },
  ...RPC_OPTIONS,
  {
    flags: "--authrpc.addr <address>",
    help: "address of the JSON-RPC that requires a token",
    default: "127.0.0.1",
    parse: host,
  },
  { flags: "--authrpc.port <port>", help: "its port", default: 8551, parse: port },
  { flags: "--authrpc.api <names>", help: "its namespaces (default: all)", parse: namespaces },
  {
    flags: "--authrpc.jwtsecret <file>",
    help: "file in the data folder with the secret that signs tokens; created if it is missing",
    default: "jwt.hex",
  },
  {
    flags: "--p2p.enabled [enabled]",
    help: "let other nodes follow this one",
    default: true,
    parse: boolean,
  },
  { flags: "--p2p.addr <address>", help: "address where other nodes get blocks (default: see below)", parse: host },
  { flags: "--p2p.port <port>", help: "port where other nodes get blocks", default: 30_303, parse: port },
  ...HEALTH_OPTIONS,
  LOG_LEVEL,
  NO_DAEMON,
  { flags: "--syncmode <mode>", help: "", ignored: "a node executes every block" },
  { flags: "--discovery.addr <address>", help: "", ignored: DEVP2P },
  { flags: "--discovery.port <port>", help: "", ignored: DEVP2P },
  ...IGNORED_OPTIONS,
];
