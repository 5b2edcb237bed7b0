/** The bridge's Prometheus gauges. */
import { bridgeGauges } from "@coracle/bridge";
import { Gauge, type Registry } from "prom-client";
import type { BridgeStatus } from "./status.ts";

type Row = readonly [help: string, value: (status: BridgeStatus, nowMs: number) => number];

const GAUGES: Readonly<Record<string, Row>> = {
  ...bridgeGauges,
  waiting_withdrawals: ["Withdrawals that are neither paid nor returned", (status) => status.withdrawalsWaiting],
  bridge_problem: [
    "1 while something is wrong with payouts or the Bitcoin node; the status says what",
    ({ problem }) => (problem ? 1 : 0),
  ],
};

export function registerBridgeMetrics(registry: Registry, status: () => BridgeStatus): void {
  for (const [name, [help, value]] of Object.entries(GAUGES))
    new Gauge({
      name: `mojave_${name}`,
      help,
      registers: [registry],
      collect() {
        this.set(value(status(), Date.now()));
      },
    });
}
