/** Converts the keys of app.toml and config.toml to options for each part of a node. */
import { join, resolve } from "node:path";
import { MAX_TIMER_MS } from "@coracle/base/async";
import type { BftOptions } from "@coracle/bft";
import { type PoolLimits, peersAt, type ThreadOptions } from "@coracle/evm";
import type { LoggerOptions, LogLevel } from "@coracle/pod";
import { connectSidecar, type SidecarClient } from "../bridge/client.ts";
import type { CometOptions } from "../comet/serve.ts";
import { MezoError } from "../errors.ts";
import type { Home } from "../home.ts";
import { listenerOf } from "../listener.ts";
import type { Settings } from "../toml/keys.ts";

/** Each validator may read deposits from its own sidecar, but one shared sidecar collects withdrawals' signatures. */
export function sidecarOf(settings: Settings): SidecarClient {
  const connect = (address: string) => connectSidecar(address, settings["ethereum-sidecar.client.request-timeout"]);
  const own = connect(settings["ethereum-sidecar.client.server-address"]);
  const payoutAddress = settings["ethereum-sidecar.client.payout-server-address"];
  if (payoutAddress === "") return own;
  const { payer, attest, payouts, close } = connect(payoutAddress);
  const closeBoth = (): void => {
    own.close();
    close();
  };
  return { ...own, payer, attest, payouts, close: closeBoth };
}

const LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];

/** `log_level` may be a list in CometBFT's format, such as `p2p:error,*:info`. Only the level for `*` is used. */
export function loggingOf(settings: Settings, env = process.env): Pick<LoggerOptions, "level" | "pretty"> {
  const words = settings.log_level.split(",").map((part) => part.trim());
  const word = (words.find((part) => part.startsWith("*:")) ?? words[0] ?? "").replace(/^.*:/, "");
  const level = LEVELS.find((known) => known === word);
  return { ...(level && !env.LOG_LEVEL && { level }), pretty: settings.log_format === "plain" };
}

const positiveOrUndefined = (value: number): number | undefined => (value > 0 ? value : undefined);

export function consensusOptions(settings: Settings) {
  const haltSeconds = positiveOrUndefined(settings["halt-time"]);
  const idleMs = positiveOrUndefined(settings["consensus.create_empty_blocks_interval"]) ?? MAX_TIMER_MS;
  return {
    listen: listenerOf(settings["p2p.laddr"]),
    tls: settings["p2p.members_tls"] ? undefined : false,
    peers: [...new Set([...settings["p2p.persistent_peers"], ...settings["p2p.seeds"]])],
    timing: {
      proposeMs: settings["consensus.timeout_propose"],
      proposeGrowthMs: settings["consensus.timeout_propose_delta"],
      prevoteMs: settings["consensus.timeout_prevote"],
      prevoteGrowthMs: settings["consensus.timeout_prevote_delta"],
      voteMs: settings["consensus.timeout_precommit"],
      voteGrowthMs: settings["consensus.timeout_precommit_delta"],
      pauseMs: settings["consensus.timeout_commit"],
      idleMs: settings["consensus.create_empty_blocks"] ? 0 : idleMs,
    },
    limits: { retainedBlocks: positiveOrUndefined(settings["min-retain-blocks"]) ?? Number.MAX_SAFE_INTEGER },
    connections: {
      maxConnections: settings["p2p.max_num_inbound_peers"],
      handshakeMs: settings["p2p.dial_timeout"],
      retryMaxMs: positiveOrUndefined(settings["p2p.persistent_peers_max_dial_period"]),
    },
    skipsPause: settings["consensus.skip_timeout_commit"],
    watchedHeights: settings["consensus.double_sign_check_height"],
    halt: { height: positiveOrUndefined(settings["halt-height"]), time: haltSeconds && haltSeconds * 1000 },
  } satisfies Partial<BftOptions>;
}

/** Options for joining a chain with a snapshot, and for providing snapshots to others. */
export function joiningOptions(settings: Settings, wantsSnapshot = false) {
  const [height, hash] = [settings["statesync.trust_height"], settings["statesync.trust_hash"].toLowerCase()];
  const trust = height > 0 && hash !== "" ? { height, hash } : undefined;
  const timeoutMs = wantsSnapshot ? undefined : settings["statesync.discovery_time"];
  return {
    stateSync: settings["statesync.enable"] || wantsSnapshot ? { trust, timeoutMs } : undefined,
    snapshots: {
      interval: settings["state-sync.snapshot-interval"],
      keepRecent: settings["state-sync.snapshot-keep-recent"],
    },
  };
}

export const poolLimits = (settings: Settings): Partial<PoolLimits> => ({
  transactions: settings["mempool.size"],
  bytes: settings["mempool.max_txs_bytes"],
  transactionBytes: settings["mempool.max_tx_bytes"],
  allowUnprotected: settings["json-rpc.allow-unprotected-txs"],
});

/** In Kubernetes, clients use various host names. Allowing all is safe: web pages can't misuse what is served. */
const isInCluster = (): boolean => process.env.KUBERNETES_SERVICE_HOST !== undefined;

const ethereumTls = (settings: Settings) => tlsOf(settings["tls.certificate-path"], settings["tls.key-path"]);

const tlsOf = (certFile: string, keyFile: string) => (certFile && keyFile ? { certFile, keyFile } : undefined);

export const ethereumRpc = (settings: Settings): Omit<ThreadOptions, "backend"> => ({
  http: { ...listenerOf(settings["json-rpc.address"]), tls: ethereumTls(settings) },
  ws: {
    ...listenerOf(settings["json-rpc.ws-address"]),
    tls: ethereumTls(settings),
    api: settings["json-rpc.ws-api"].length > 0 ? settings["json-rpc.ws-api"] : undefined,
  },
  api: settings["json-rpc.api"],
  ...(isInCluster() && { access: { hosts: ["*"], origins: ["*"] } }),
  limits: {
    ...(settings["json-rpc.max-answer-bytes"] > 0 && { maxAnswerBytes: settings["json-rpc.max-answer-bytes"] }),
    gasCap: BigInt(settings["json-rpc.gas-cap"]),
    evmTimeoutMs: settings["json-rpc.evm-timeout"],
    txFeeCap: settings["json-rpc.txfee-cap"],
    filterCap: settings["json-rpc.filter-cap"],
    logFilterAddressCap: settings["json-rpc.logs-filter-addr-cap"],
    proofKeysCap: settings["json-rpc.get-proof-storage-keys-cap"],
    hasSimulate: !settings["json-rpc.simulate-disabled"],
    feeHistoryCap: settings["json-rpc.feehistory-cap"],
    logsCap: settings["json-rpc.logs-cap"],
    blockRangeCap: settings["json-rpc.block-range-cap"],
    httpTimeoutMs: settings["json-rpc.http-timeout"],
    httpIdleTimeoutMs: settings["json-rpc.http-idle-timeout"],
    maxOpenConnections: settings["json-rpc.max-open-connections"],
    allowUnprotectedTxs: settings["json-rpc.allow-unprotected-txs"],
  },
});

/** Undefined if this node serves JSON-RPC alone. Throws MezoError `config`. */
export function rpcPeers(settings: Settings, data: string): ThreadOptions["peers"] {
  if (settings["json-rpc.peers"] === "") return undefined;
  const peers = peersAt(settings["json-rpc.peers"], listenerOf(settings["json-rpc.address"]).host, data);
  if (peers) return peers;
  throw new MezoError("config", "json-rpc.peers must be NAME:PORT, such as mezo-rpc-peers:8547");
}

/** The HTTP timeout is this plus the time that `broadcast_tx_commit` may wait for its block. */
const HTTP_BASE_TIMEOUT_MS = 10_000;

export function cometRpc(settings: Settings, { dir }: Pick<Home, "dir">): Omit<CometOptions, "dir" | "nodeInfo"> {
  const inConfig = (file: string): string => (file === "" ? "" : resolve(join(dir, "config"), file));
  return {
    server: {
      ...listenerOf(settings["rpc.laddr"]),
      corsOrigins: settings["rpc.cors_allowed_origins"],
      corsMethods: settings["rpc.cors_allowed_methods"],
      corsHeaders: settings["rpc.cors_allowed_headers"],
      hosts: isInCluster() ? ["*"] : [],
      maxConnections: settings["rpc.max_open_connections"],
      maxBodyBytes: settings["rpc.max_body_bytes"],
      maxHeaderBytes: settings["rpc.max_header_bytes"],
      tls: tlsOf(inConfig(settings["rpc.tls_cert_file"]), inConfig(settings["rpc.tls_key_file"])),
      timeoutMs: HTTP_BASE_TIMEOUT_MS + settings["rpc.timeout_broadcast_tx_commit"],
      waitingEvents: settings["rpc.experimental_subscription_buffer_size"],
      waitingAnswers: settings["rpc.experimental_websocket_write_buffer_size"],
      closesSlow: settings["rpc.experimental_close_on_slow_client"],
    },
    subscriptions: {
      clients: settings["rpc.max_subscription_clients"],
      perClient: settings["rpc.max_subscriptions_per_client"],
    },
    maxBatch: settings["rpc.max_request_batch_size"],
  };
}

/**
 * @limit mezo: past blocks whose state a node keeps (`pruning`). An archive node keeps every state | a request for an
 * older state gets `historical state ... is not available`
 */
const DEFAULT_KEPT_STATES = 128;

/** Returns for how many blocks the state stays readable. */
export function keptStates(settings: Settings): number {
  const recent = { default: DEFAULT_KEPT_STATES, nothing: Number.POSITIVE_INFINITY, everything: 2 }[settings.pruning];
  return Math.max(2, recent ?? settings["pruning-keep-recent"]);
}
