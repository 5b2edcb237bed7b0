import { allowsCpuLimits, limitCpu } from "@coracle/testing";
import { Registry } from "prom-client";
import { expect, it } from "vitest";
import { registerCapacityMetrics } from "../src/index.ts";

it.runIf(allowsCpuLimits())("the time that a CPU limit withholds counts as waiting for a core", async () => {
  const registry = new Registry();
  registerCapacityMetrics(registry, { prefix: "shop" });
  const waited = async () => (await registry.getSingleMetric("shop_cpu_wait_seconds_total").get()).values[0].value;
  const before = await waited();
  using _ = limitCpu(0.1, process.pid);
  // This needs the quota of several periods, however fast the machine is.
  for (const start = process.cpuUsage(); process.cpuUsage(start).user + process.cpuUsage(start).system < 60_000;);
  expect((await waited()) - before).toBeGreaterThan(0.09);
});
