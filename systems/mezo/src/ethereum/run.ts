/** `mezod testnet ethereum`: runs a local Ethereum chain with the bridge's contracts, for tests. */
import { MAX_TIMER_MS } from "@coracle/base/async";
import { createLogger, type PodRuntime, registerCapacityMetrics, runPod, serveHealth } from "@coracle/pod";
import { TEST_BRIDGE, TEST_TOKEN } from "../bridge/networks.ts";
import { type EthereumOptions, openEthereum, type TestEthereum } from "./open.ts";

/** Resolves once the node is available. Stops at SIGTERM. */
export async function runEthereum(options: EthereumOptions): Promise<PodRuntime> {
  const logger = createLogger({ fields: { part: "ethereum" } });
  const health = await serveHealth();
  registerCapacityMetrics(health.metrics, { prefix: "mezo", dataDir: options.dir });
  let ethereum: TestEthereum | undefined;
  return runPod({
    logger,
    health,
    // The chain of an earlier release is verified first, which starts over if it is interrupted.
    startDeadlineMs: MAX_TIMER_MS,
    phases: [
      { name: "health", stop: () => health.stop() },
      {
        name: "chain",
        start: async () => {
          const onExit = (error?: Error): void =>
            logger.warn("restarting the thread of JSON-RPC, which has ended", { reason: error?.message });
          ethereum = await openEthereum({ ...options, onExit });
          const { port, chain } = ethereum;
          logger.info("serving", { port, block: Number(chain.head.number), bridge: TEST_BRIDGE, tbtc: TEST_TOKEN });
        },
        stop: () => ethereum?.stop(),
      },
    ],
  });
}
