/** The Prometheus gauges for the rollup's commitments on Bitcoin. */
import { Gauge, type Registry } from "prom-client";
import type { Records } from "../records/records.ts";
import { type SettlementStatus, settlementStatus } from "./status.ts";

const GAUGES: Readonly<Record<string, readonly [help: string, value: (status: SettlementStatus) => number]>> = {
  bitcoin_height: ["Newest block of Bitcoin that the committer has seen", ({ bitcoinHeight }) => bitcoinHeight],
  confirmed_batches: ["Number of the last batch in a block of Bitcoin", ({ committed }) => committed],
  settled_batches: ["Number of the last batch that is deep enough on Bitcoin", ({ settled }) => settled],
  uncommitted_batches: [
    "Batches with a proof that no block of Bitcoin has",
    ({ proven, committed }) => proven - committed,
  ],
  settlement_fees_btc: ["Fees of all commitments", ({ feesBtc }) => feesBtc],
  settlement_balance_btc: ["Coins left for commitments", ({ balanceBtc }) => balanceBtc],
  settlement_waits: [
    "1 while something keeps the committer from committing; the status says what",
    ({ problem }) => (problem ? 1 : 0),
  ],
};

export function registerSettlementMetrics(registry: Registry, records: Records): void {
  for (const [name, [help, value]] of Object.entries(GAUGES))
    new Gauge({
      name: `mojave_${name}`,
      help,
      registers: [registry],
      collect() {
        this.set(value(settlementStatus(records)));
      },
    });
}
