/** A node's Prometheus metrics. */
import { registerRpcMetrics } from "@coracle/pod";
import type { Registry } from "prom-client";
import { addGauges, type GaugeTable } from "../gauges.ts";
import type { MojaveNode } from "./open.ts";

const GAUGES: GaugeTable<MojaveNode> = {
  height: ["Height of the newest block", ({ node }) => Number(node.chain.head.number)],
  block_age_seconds: ["Age of the newest block", ({ node }) => Date.now() / 1000 - Number(node.chain.head.timestamp)],
  behind_blocks: ["Blocks that sources have and this node lacks", ({ behind }) => Number(behind)],
  sources: ["Sources of blocks that answer", ({ sources }) => sources.length],
  checked: [
    "1 if the chain was checked against Bitcoin up to its head",
    ({ checks }) => Number(checks.state === "checked"),
  ],
  checks_waiting: [
    "1 while the checks wait for Bitcoin, or for an overdue transaction",
    ({ checks }) => Number(checks.state === "waiting"),
  ],
  checks_refused: [
    "1 while the node refuses a chain that mints or censors",
    ({ checks }) => Number(checks.state === "refused"),
  ],
  pool_transactions: ["Transactions that wait for a block", ({ node }) => node.pool.size.all],
};

export function registerMetrics(registry: Registry, node: MojaveNode): void {
  addGauges(registry, "mojave_node_", GAUGES, () => node);
}

/** Returns a function that counts calls of JSON-RPC. */
export const registerCalls = (registers: readonly Registry[]) => registerRpcMetrics(registers, "mojave");
