import { Registry } from "prom-client";
import { expect, it } from "vitest";
import { registerRpcMetrics } from "../src/health/rpc-metrics.ts";

it("JSON-RPC calls add up by method and result, under the given prefix", async () => {
  const registry = new Registry();
  const add = registerRpcMetrics([registry], "chain");
  add([{ method: "eth_call", count: 3, failed: 1, ms: 500 }]);
  add([{ method: "eth_call", count: 1, failed: 0, ms: 250 }]);
  expect((await registry.metrics()).match(/^chain_.*/gm)).toEqual([
    'chain_json_rpc_requests_total{method="eth_call",result="ok"} 3',
    'chain_json_rpc_requests_total{method="eth_call",result="refused"} 1',
    'chain_json_rpc_seconds_total{method="eth_call"} 0.75',
  ]);
});
