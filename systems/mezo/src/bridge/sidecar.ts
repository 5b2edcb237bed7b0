/**
 * `mezod ethereum-sidecar`: the process that reads the bridge's deposits from Ethereum for validators, and sends their
 * payouts to it.
 */
import { createLogger, type PodRuntime, registerCapacityMetrics, runPod, serveHealth } from "@coracle/pod";
import { Gauge } from "prom-client";
import type { Account } from "../keys/account.ts";
import { depositsOf } from "./deposits.ts";
import { connectEthereum } from "./ethereum-node.ts";
import { LockFollower } from "./lock-follower.ts";
import { NETWORKS, type Network } from "./networks.ts";
import { Payouts } from "./payouts.ts";
import { type SidecarService, serveSidecar } from "./service.ts";

export interface SidecarOptions {
  /** The address for validators, `host:port`. */
  readonly address: string;
  readonly ethereumNodeAddress: string;
  readonly bridgeAddress: string;
  readonly network: Network;
  readonly batchSize: number;
  readonly requestsPerMinute: number;
  readonly version: string;
  /** The account that pays Ethereum's fees for payouts of withdrawals. */
  readonly account?: Account | undefined;
  /** Maximum fee per gas, in wei. */
  readonly maxFee: bigint;
}

/** Resolves once it serves. Stops at SIGTERM, or with exit code 1 if the Ethereum node is on another network. */
export async function runSidecar(options: SidecarOptions): Promise<PodRuntime> {
  const { ethereumNodeAddress, requestsPerMinute, bridgeAddress: bridge, network, batchSize } = options;
  const logger = createLogger({ fields: { part: "ethereum-sidecar" } });
  const node = await connectEthereum({ address: ethereumNodeAddress, requestsPerMinute });
  const follower = new LockFollower({ node, bridge, network, batchSize, logger });
  const health = await serveHealth();
  registerCapacityMetrics(health.metrics, { prefix: "mezo" });
  health.ready("ethereum", () => follower.notReady());
  gauge("mezo_sidecar_failing", "1 while Ethereum can't be read", () => Number(follower.failure !== undefined));
  gauge("mezo_sidecar_events", "Deposit events that the sidecar holds", () => follower.events.size);
  gauge("mezo_sidecar_last_sequence", "Sequence number of the newest deposit", () =>
    Number(follower.events.last?.sequence ?? 0),
  );
  gauge(
    "mezo_sidecar_finalized_block",
    "Last finalized block of Ethereum that was read",
    () => follower.finalizedBlock ?? 0,
  );

  function gauge(name: string, help: string, value: () => number): void {
    new Gauge({
      name,
      help,
      registers: [health.metrics],
      collect() {
        this.set(value());
      },
    });
  }

  const stopping = new AbortController();
  const { account, maxFee } = options;
  // Payouts are checked at a validator's first poll after this interval. A whole block time would often skip a block.
  const intervalMs = NETWORKS[network].pollMs / 2;
  const payouts = new Payouts({
    node,
    bridge,
    batchSize,
    logger,
    account,
    maxFee,
    intervalMs,
    chainId: () => follower.identity?.chainId,
    staleness: () => follower.staleness,
    signal: stopping.signal,
  });
  gauge("mezo_sidecar_payouts_failing", "1 while withdrawals can't be paid", () => Number(payouts.problems.length > 0));
  let service: SidecarService | undefined;
  return runPod({
    logger,
    health,
    phases: [
      { name: "health", stop: () => health.stop() },
      {
        name: "follower",
        start: (pod) => pod.supervise("follower", (signal) => follower.run(signal)),
        stop: () => node.close(),
      },
      {
        name: "service",
        start: async () => {
          const { events } = follower;
          const notReady = (first?: bigint) => follower.notReady(first);
          const reader = { deposits: depositsOf(follower), node };
          service = await serveSidecar({ ...options, events, payouts, notReady, reader });
          logger.info("serving", { port: service.port, network, bridge });
        },
        stop: async () => {
          stopping.abort();
          await service?.stop();
        },
      },
    ],
  });
}
