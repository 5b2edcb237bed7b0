/**
 * `mezod start`: runs a node from its home folder. This reads the settings, genesis and keys, and starts what lasts as
 * long as the process. parts.ts has the rest, which supervisor.ts stops and starts again for a repair.
 */
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname } from "node:path";
import { MAX_TIMER_MS } from "@coracle/base/async";
import { Quarantine } from "@coracle/base/integrity";
import { createKey } from "@coracle/bft";
import {
  createLogger,
  type IntegrityMonitor,
  monitorIntegrity,
  type Phase,
  type PodRuntime,
  privateFolder,
  registerCapacityMetrics,
  runPod,
  serveHealth,
  type Witness,
} from "@coracle/pod";
import { lockFolder } from "@coracle/wal";
import { MezoError } from "../errors.ts";
import { readGenesis } from "../genesis/node.ts";
import { misspelledKeys, refuseMisspelledKeys, validate } from "../genesis/validate.ts";
import type { Home } from "../home.ts";
import { readKey } from "../keys/node-keys.ts";
import { listenerOf } from "../listener.ts";
import { ignoresDamage } from "../toml/environment.ts";
import { readSettings } from "../toml/read.ts";
import { consensusLogger, namesIn } from "./consensus-log.ts";
import { type MetricsServer, serveMetrics } from "./metrics-server.ts";
import { NodeParts, type PartsOptions } from "./parts.ts";
import { filesOf } from "./paths.ts";
import { Repair } from "./repair.ts";
import { consensusOptions, loggingOf, sidecarOf } from "./settings.ts";
import { Supervisor } from "./supervisor.ts";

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
  // A restored or exported chain has begun elsewhere, and a repair sets the blocks aside.
  const hasBegun =
    existsSync(`${files.data}/evm`) || Number(genesis.initial_height) > 1 || (await Quarantine.open(files.data)).phase;
  if (!hasBegun) refuseMisspelledKeys(genesis, files.genesis);
  for (const mistake of misspelledKeys(genesis)) logger.warn(`${files.genesis} has a key that is ignored: ${mistake}`);
  if (settings["chain-id"] !== "" && settings["chain-id"] !== genesis.chain_id)
    throw new MezoError(
      "config",
      `client.toml names the chain ${settings["chain-id"]}, and ${files.genesis} begins ${genesis.chain_id}. Is it the right genesis?`,
    );
  await privateFolder(files.data);
  const keys = { nodeKey: await readKey(files.nodeKey), validatorKey: await readKey(files.validatorKey) };
  const health = await serveHealth();
  registerCapacityMetrics(health.metrics, { prefix: "mezo", dataDir: files.data });
  const log = consensusLogger(logger, namesIn(genesis));
  const node = new RunningNode({ home, settings, genesis, keys, health, log, logger, sidecar: sidecarOf(settings) });
  // A migration, a snapshot or the wait for an intact peer may take any time.
  return runPod({ logger, health, graceMs: GRACE_MS, startDeadlineMs: MAX_TIMER_MS, phases: node.phases });
}

class RunningNode {
  readonly #options: PartsOptions;
  readonly #stopping = new AbortController();
  #metrics: readonly MetricsServer[] = [];
  #unlock: (() => Promise<void>) | undefined;
  #monitor: IntegrityMonitor | undefined;
  #witness: Witness | undefined;
  #supervising: Promise<never> | undefined;

  constructor(options: PartsOptions) {
    this.#options = options;
  }

  get phases(): readonly Phase[] {
    return [
      { name: "health", stop: () => this.#options.health.stop() },
      { name: "metrics", start: () => this.#startMetrics(), stop: () => this.#stopMetrics() },
      { name: "lock", start: () => this.#lock(), stop: () => this.#unlock?.() },
      { name: "node", start: (pod) => this.#startNode(pod), stop: () => this.#stopNode() },
    ];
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

  /** Comes before anything is opened: even opening the chain writes to it. */
  async #lock(): Promise<void> {
    const dir = dirname(filesOf(this.#options.home, this.#options.settings).signState);
    await mkdir(dir, { recursive: true, mode: 0o700 });
    this.#unlock = await lockFolder(dir);
  }

  async #startNode(pod: PodRuntime): Promise<void> {
    const supervisor = await this.#createSupervisor();
    pod.signal.throwIfAborted();
    // A node that has started serves on while the pod drains. One that has not gives up at once.
    const giveUp = () => this.#stopping.abort(pod.signal.reason);
    pod.signal.addEventListener("abort", giveUp);
    await new Promise<void>((onStarted, onFailed) => {
      this.#supervising = supervisor.run(this.#stopping.signal, onStarted);
      this.#supervising.catch(onFailed);
    });
    pod.signal.removeEventListener("abort", giveUp);
    pod.supervise("node", async () => this.#supervising);
  }

  async #stopNode(): Promise<void> {
    await this.#monitor?.stop();
    await this.#witness?.stop();
    this.#stopping.abort();
    this.#options.sidecar.close();
    await this.#supervising?.catch(() => undefined);
  }

  async #createSupervisor(): Promise<Supervisor> {
    const { home, settings, genesis, keys, health, logger } = this.#options;
    const paths = filesOf(home, settings);
    const quarantine = await Quarantine.open(paths.data);
    if (ignoresDamage() && quarantine.phase !== "approved") await quarantine.clear();
    const network = { ...consensusOptions(settings), nodeKey: createKey(keys.nodeKey.seed) };
    const mayLoseHistory = settings["statesync.enable"] || settings["min-retain-blocks"] > 0;
    const repair = new Repair({ paths, genesis, quarantine, network, mayLoseHistory, logger });
    const parts = new NodeParts(this.#options, repair);
    this.#witness = parts.witness;
    this.#witness.start();
    const supervisor = new Supervisor({
      start: (session) => parts.start(session),
      repair,
      ignoresDamage: ignoresDamage(),
      logger,
    });
    const member = process.env.POD_NAME || process.env.HOSTNAME || hostname();
    this.#monitor = monitorIntegrity({
      health,
      logger,
      member,
      quarantine,
      prefix: "mezo",
      source: {
        check: (pace) => supervisor.scrub(pace),
        onDamage: (damage) => supervisor.onDamage(damage),
        problem: () => repair.problem,
        digests: () => parts.digests(member),
      },
    });
    this.#monitor.start();
    return supervisor;
  }
}
