/** Runs a node as a process: reads the settings, starts the node and stops it on SIGTERM. */
import {
  createLogger,
  createWitness,
  kubeWitness,
  loadConfig,
  monitorIntegrity,
  podIdentity,
  registerCapacityMetrics,
  runPod,
  serveHealth,
} from "@coracle/pod";
import { liveness, readiness } from "./health.ts";
import { observeNode } from "./metrics.ts";
import { nodeDir } from "./options.ts";
import { shrinkBufferPool } from "./runtime.ts";
import { SETTINGS } from "./settings.ts";
import { NodeSupervisor } from "./supervisor.ts";
import { witnessedChain, witnessedWallets } from "./witness.ts";

/** Resolves once the node serves or awaits its repair. A signal ends the process. */
export async function runNode(argv: readonly string[]): Promise<void> {
  shrinkBufferPool();
  const settings = loadConfig(SETTINGS, { argv });
  const identity = podIdentity();
  const logger = createLogger({ fields: identity.inKubernetes ? { pod: identity.name } : {} });
  const health = await serveHealth({ port: settings.healthPort });
  health.hold("starting");
  registerCapacityMetrics(health.metrics, { prefix: "blockchain", dataDir: nodeDir({ settings }) });
  const pod = { stop: (): void => void process.kill(process.pid, "SIGTERM") };
  const witness = createWitness({
    access: kubeWitness(settings.witness),
    data: [
      witnessedChain(nodeDir({ settings }), () => supervisor.chain),
      witnessedWallets(identity.name, settings.walletFile, () => supervisor.chain !== undefined),
    ],
    health,
    prefix: "blockchain",
    logger,
    onClosed: () => pod.stop(),
  });
  const supervisor: NodeSupervisor = await NodeSupervisor.open({
    settings,
    logger,
    identity,
    env: process.env,
    metrics: health.metrics,
    onStop: () => pod.stop(),
    onServing: (node) => observeNode(health.metrics, node),
    waitsForPeers: true,
    witness,
  });
  const { quarantine } = supervisor;
  const monitor = monitorIntegrity({
    source: supervisor,
    health,
    logger,
    member: identity.name,
    prefix: "blockchain",
    quarantine,
  });
  witness.start();
  await supervisor.start().catch(async (error: unknown) => {
    await witness.stop();
    throw error;
  });
  health.ready("chain", () => {
    const { node } = supervisor;
    return node ? readiness(node.chain, node.network)() : "the chain is not open";
  });
  health.live("chain", () => supervisor.node && liveness(supervisor.node.chain)());
  const runtime = await runPod({
    logger,
    health,
    phases: [
      { name: "health", stop: () => health.stop() },
      { name: "node", stop: () => supervisor.stop() },
      { name: "witness", stop: () => witness.stop() },
      { name: "scrubber", start: () => monitor.start(), stop: () => monitor.stop() },
    ],
  });
  runtime.supervise("node", () => supervisor.run());
  pod.stop = () => void runtime.stop("as JSON-RPC or the witness says");
}
