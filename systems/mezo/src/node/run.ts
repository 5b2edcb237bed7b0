/**
 * `mezod start`: runs a node from its home folder. `runNode` reads the settings, genesis and keys, and
 * `RunningNode.phases` lists the parts in the order in which they start. Ethereum's JSON-RPC and CometBFT's RPC run on
 * threads of their own. The "sidecar" is the separate process through which the bridge talks to Ethereum.
 */
import type { BftLogger } from "@coracle/bft";
import { backendSource, type RpcServer, serveRpc } from "@coracle/evm";
import {
  createLogger,
  type HealthServer,
  type Phase,
  type PodRuntime,
  privateFolder,
  registerRpcMetrics,
  runPod,
  serveHealth,
} from "@coracle/pod";
import { hex } from "@scure/base";
import type { SidecarClient } from "../bridge/client.ts";
import { settledOf } from "../bridge/settled.ts";
import type { NodeInfo } from "../comet/environment.ts";
import type { CometServer } from "../comet/server.ts";
import { serveComet } from "../comet/thread.ts";
import { MezoError } from "../errors.ts";
import { readGenesis } from "../genesis/node.ts";
import type { Genesis } from "../genesis/types.ts";
import { validate } from "../genesis/validate.ts";
import type { Home } from "../home.ts";
import { unlockedAccounts } from "../keys/keyring.ts";
import { type Ed25519Key, readKey } from "../keys/node-keys.ts";
import { listenerOf } from "../listener.ts";
import { machineUrl } from "../precompiles/precompiles.ts";
import type { Settings } from "../toml/keys.ts";
import { readSettings } from "../toml/read.ts";
import { versionOf } from "../version.ts";
import { registerBridgeMetrics } from "./bridge-metrics.ts";
import { bridgeReads } from "./bridge-reads.ts";
import { consensusOf, syncStatusOf } from "./consensus.ts";
import { consensusLogger, logMissedBlocks, namesIn } from "./consensus-log.ts";
import { evmGenesis } from "./evm-genesis.ts";
import { registerMetrics } from "./metrics.ts";
import { type MetricsServer, serveMetrics } from "./metrics-server.ts";
import { type MezoNode, openNode } from "./open.ts";
import { filesOf } from "./paths.ts";
import {
  cometRpc,
  consensusOptions,
  ethereumRpc,
  joiningOptions,
  keptStates,
  loggingOf,
  poolLimits,
  sidecarOf,
} from "./settings.ts";
import { takePermits } from "./signing-permit.ts";
import { statusOf } from "./status.ts";
import { lagOf } from "./sync-status.ts";

/** The time limit for closing the stores. Pods have 120 s. */
const GRACE_MS = 100_000;

/** Resolves once the node takes part in the chain. Stops at SIGTERM. */
export async function runNode(home: Home): Promise<PodRuntime> {
  const { settings, warnings } = await readSettings(home.dir);
  const logger = createLogger({ fields: { moniker: settings.moniker }, ...loggingOf(settings) });
  for (const warning of warnings) logger.warn(warning);
  const files = filesOf(home, settings);
  const genesis = await readGenesis(files.genesis);
  validate(genesis, files.genesis);
  if (settings["chain-id"] !== "" && settings["chain-id"] !== genesis.chain_id)
    throw new MezoError(
      "config",
      `client.toml names the chain ${settings["chain-id"]}, and ${files.genesis} begins ${genesis.chain_id}. Is it the right genesis?`,
    );
  await privateFolder(files.data);
  const keys = { nodeKey: await readKey(files.nodeKey), validatorKey: await readKey(files.validatorKey) };
  const health = await serveHealth();
  const log = consensusLogger(logger, namesIn(genesis));
  const node = new RunningNode({ home, settings, genesis, keys, health, log });
  return runPod({ logger, health, graceMs: GRACE_MS, phases: node.phases });
}

interface RunOptions {
  readonly home: Home;
  readonly settings: Settings;
  readonly genesis: Genesis;
  readonly keys: { readonly nodeKey: Ed25519Key; readonly validatorKey: Ed25519Key };
  readonly health: HealthServer;
  readonly log: BftLogger;
}

class RunningNode {
  readonly #options: RunOptions;
  readonly #publicKey: string;
  readonly #sidecar: SidecarClient;
  #mezo: MezoNode | undefined;
  #jsonRpc: RpcServer | undefined;
  #comet: CometServer | undefined;
  #metrics: readonly MetricsServer[] = [];
  #stopPermitWatch: (() => void) | undefined;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#publicKey = hex.encode(options.keys.validatorKey.publicKey);
    this.#sidecar = sidecarOf(options.settings);
  }

  get phases(): readonly Phase[] {
    const { health } = this.#options;
    return [
      { name: "health", start: () => void health.ready("chain", () => this.#lagReason), stop: () => health.stop() },
      { name: "metrics", start: () => this.#startMetrics(), stop: () => this.#stopMetrics() },
      { name: "chain", start: () => this.#open(), stop: () => this.#mezo?.stop() },
      // Start consensus before the interfaces, because these take longer to start than a block may wait.
      { name: "consensus", start: (pod) => this.#joinConsensus(pod), stop: () => this.#stopPermitWatch?.() },
      { name: "bridge", start: (pod) => this.#startBridge(pod), stop: () => this.#sidecar.close() },
      { name: "json-rpc", start: () => this.#startJsonRpc(), stop: () => this.#jsonRpc?.stop() },
      { name: "comet-rpc", start: () => this.#startComet(), stop: () => this.#comet?.close() },
    ];
  }

  get #status(): object {
    return this.#mezo ? { ...statusOf(this.#mezo, Date.now()), bridge: this.#mezo.bridge.health() } : {};
  }

  /** Why this node is not up to date; undefined if it is. */
  get #lagReason(): string | undefined {
    return this.#mezo ? lagOf(syncStatusOf(this.#mezo), Date.now()) : "the chain is being opened";
  }

  async #startMetrics(): Promise<void> {
    const { settings, health, log } = this.#options;
    const addresses = [
      [settings["instrumentation.prometheus"], settings["instrumentation.prometheus_listen_addr"], "/metrics"],
      [settings["telemetry.enabled"], settings["json-rpc.metrics-address"], "/debug/metrics/prometheus"],
    ] as const;
    for (const [isWanted, address, path] of addresses) {
      if (!isWanted || address === "") continue;
      const server = await serveMetrics(health, { ...listenerOf(address), path });
      this.#metrics = [...this.#metrics, server];
      log.info({ port: server.port, path }, "metrics are served");
    }
  }

  async #stopMetrics(): Promise<void> {
    await Promise.all(this.#metrics.map((server) => server.close()));
  }

  async #open(): Promise<void> {
    const { home, settings, genesis, keys, health, log } = this.#options;
    const { data, signState } = filesOf(home, settings);
    const recordMetrics = registerMetrics({
      registry: health.metrics,
      namespace: settings["instrumentation.namespace"],
      node: () => this.#mezo,
      isCatchingUp: () => this.#lagReason !== undefined,
      publicKey: this.#publicKey,
    });
    registerBridgeMetrics(health.metrics, () => this.#mezo);
    health.serveJson("/status", () => this.#status);
    const logMissed = logMissedBlocks(log);
    this.#mezo = await openNode({
      ...consensusOptions(settings),
      ...joiningOptions(settings),
      dir: data,
      genesis,
      ...keys,
      signStateFile: signState,
      pool: poolLimits(settings),
      keptStates: keptStates(settings),
      broadcasts: settings["mempool.broadcast"],
      logger: log,
      bridge: {
        sidecar: this.#sidecar,
        accounts: await unlockedAccounts(home),
        settled: settledOf(settings["bridge.settled-withdrawals"]),
      },
      onBlock: (stored) => {
        recordMetrics(stored);
        logMissed(stored);
      },
    });
  }

  get #chainOptions(): Parameters<typeof backendSource>[1] {
    const { home, settings, genesis } = this.#options;
    return { dir: `${filesOf(home, settings).data}/evm`, config: evmGenesis(genesis).config, machine: machineUrl };
  }

  #startBridge(pod: PodRuntime): void {
    const bridge = this.#mezo?.bridge;
    if (bridge) pod.supervise("bridge", (signal) => bridge.run(signal));
  }

  async #startJsonRpc(): Promise<void> {
    const { settings, log, health } = this.#options;
    if (!this.#mezo || !settings["json-rpc.enable"]) return;
    const backend = backendSource(this.#mezo.service, { ...this.#chainOptions, reads: bridgeReads });
    this.#jsonRpc = await serveRpc({
      ...ethereumRpc(settings),
      backend,
      onCalls: registerRpcMetrics([health.metrics], "mezo"),
      onExit: (error) => log.warn({ reason: error?.message }, "restarting the thread of JSON-RPC, which has ended"),
    });
    log.info({ http: this.#jsonRpc.http, ws: this.#jsonRpc.ws }, "JSON-RPC is served");
  }

  async #startComet(): Promise<void> {
    const { home, settings, log } = this.#options;
    if (!this.#mezo || settings["rpc.laddr"] === "") return;
    this.#comet = await serveComet({
      ...cometRpc(settings, home),
      dir: `${filesOf(home, settings).data}/comet`,
      nodeInfo: this.#nodeInfo,
      consensus: consensusOf(this.#mezo),
      service: this.#mezo.service,
      chain: this.#chainOptions,
      onExit: (reason) => log.warn({ reason }, "restarting the thread of CometBFT's RPC, which has ended"),
    });
    const { host, port } = this.#comet;
    log.info({ host, port }, "CometBFT's RPC is served");
  }

  get #nodeInfo(): NodeInfo {
    const { home, settings, genesis, keys } = this.#options;
    return {
      chainId: genesis.chain_id,
      nodeId: keys.nodeKey.id,
      moniker: settings.moniker || "mezod",
      version: versionOf(),
      publicKey: this.#publicKey,
      listenAddress: addressOf(settings["p2p.external_address"] || settings["p2p.laddr"]),
      rpcAddress: addressOf(settings["rpc.laddr"]),
      peers: consensusOptions(settings).peers,
      hasIndex: settings["tx_index.indexer"] !== "null",
      genesisFile: filesOf(home, settings).genesis,
      commitMs: settings["rpc.timeout_broadcast_tx_commit"],
    };
  }

  async #joinConsensus(pod: PodRuntime): Promise<void> {
    const { home, settings, log } = this.#options;
    const bft = this.#mezo?.bft;
    await bft?.start();
    // If consensus stops by itself, let the process restart, which may remove the cause.
    pod.supervise("consensus", async () => {
      const reason = await bft?.ended;
      if (reason) throw reason;
    });
    this.#stopPermitWatch = await takePermits(filesOf(home, settings).signState, () => {
      log.warn({}, "an operator has allowed this validator to sign");
      bft?.allowSigning();
    });
  }
}

const addressOf = (text: string): string => (text.includes("://") ? text : `tcp://${text}`);
