/** The Prometheus gauges for the rollup's commitments on Bitcoin. */
import type { Registry } from "prom-client";
import { addGauges, type GaugeTable } from "../gauges.ts";
import type { Records } from "../records/records.ts";
import { type SettlementStatus, settlementStatus } from "./status.ts";

const GAUGES: GaugeTable<SettlementStatus> = {
  bitcoin_height: ["Newest block of Bitcoin that the committer has seen", ({ bitcoinHeight }) => bitcoinHeight],
  confirmed_batches: ["Number of the last batch in a block of Bitcoin", ({ committed }) => committed],
  settled_batches: ["Number of the last batch with enough confirmations on Bitcoin", ({ settled }) => settled],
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
  addGauges(registry, "mojave_", GAUGES, () => settlementStatus(records));
}
