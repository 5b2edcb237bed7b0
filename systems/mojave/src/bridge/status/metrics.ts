/** The bridge's Prometheus gauges. */
import { bridgeGauges } from "@coracle/bridge";
import type { Registry } from "prom-client";
import { addGauges, type GaugeTable } from "../../gauges.ts";
import type { BridgeStatus } from "./status.ts";

const GAUGES: GaugeTable<BridgeStatus> = {
  ...bridgeGauges,
  waiting_withdrawals: ["Withdrawals that are neither paid nor returned", (status) => status.withdrawalsWaiting],
  bridge_problem: [
    "1 while something is wrong with payouts or the Bitcoin node; the status says what",
    ({ problem }) => (problem ? 1 : 0),
  ],
};

export function registerBridgeMetrics(registry: Registry, status: () => BridgeStatus): void {
  addGauges(registry, "mojave_", GAUGES, status);
}
