/** Runs a node as a process: reads the settings, starts the node and stops it on SIGTERM. */
import { createLogger, loadConfig, podIdentity, runPod, serveHealth } from "@coracle/pod";
import { liveness, readiness } from "./health.ts";
import { observeNode } from "./metrics.ts";
import { openNode } from "./open-node.ts";
import { shrinkBufferPool } from "./runtime.ts";
import { SETTINGS } from "./settings.ts";

/** Resolves once the node serves. A signal ends the process. */
export async function runNode(argv: readonly string[]): Promise<void> {
  shrinkBufferPool();
  const settings = loadConfig(SETTINGS, { argv });
  const identity = podIdentity();
  const logger = createLogger({ fields: identity.inKubernetes ? { pod: identity.name } : {} });
  const health = await serveHealth({ port: settings.healthPort });
  health.hold("starting");
  const pod = { stop: (): void => void process.kill(process.pid, "SIGTERM") };
  const node = await openNode({
    settings,
    logger,
    identity,
    env: process.env,
    metrics: health.metrics,
    onStop: () => pod.stop(),
  });
  const unobserve = observeNode(health.metrics, node);
  health.ready("chain", readiness(node.chain, node.network));
  health.live("chain", liveness(node.chain));
  const runtime = await runPod({
    logger,
    health,
    phases: [
      { name: "health", stop: () => health.stop() },
      {
        name: "node",
        stop: async () => {
          unobserve();
          await node.stop();
        },
      },
    ],
  });
  pod.stop = () => void runtime.stop("as JSON-RPC says");
}
