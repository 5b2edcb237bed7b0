import type { Chain } from "@coracle/evm";
import { Gauge, type Registry } from "prom-client";
import type { Records } from "../records/records.ts";
import { type BridgeStatus, bridgeStatus } from "./status.ts";

const GAUGES: Readonly<Record<string, readonly [help: string, value: (status: BridgeStatus) => number]>> = {
  waiting_withdrawals: [
    "Withdrawals that are neither paid nor returned",
    ({ withdrawalsWaiting = 0 }) => withdrawalsWaiting,
  ],
  bridge_problem: [
    "1 while something is wrong with withdrawals; the status says what",
    ({ problem }) => (problem ? 1 : 0),
  ],
};

export function registerBridgeMetrics(registry: Registry, records: Records, chain: Pick<Chain, "state">): void {
  for (const [name, [help, value]] of Object.entries(GAUGES))
    new Gauge({
      name: `mojave_${name}`,
      help,
      registers: [registry],
      collect() {
        this.set(value(bridgeStatus(records, chain.state)));
      },
    });
}
