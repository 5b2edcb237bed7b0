import { readFileSync, statfsSync } from "node:fs";
import { tmpdir, totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { Registry } from "prom-client";
import { expect, it, onTestFinished, vi } from "vitest";
import { type CapacityOptions, registerCapacityMetrics } from "../src/index.ts";

function scraper(options: Omit<CapacityOptions, "prefix">) {
  const registry = new Registry();
  registerCapacityMetrics(registry, { prefix: "shop", ...options });
  return async () => {
    const { values } = await registry.getSingleMetric("shop_capacity_used_ratio").get();
    return Object.fromEntries(values.map(({ labels, value }) => [labels.resource, value]));
  };
}

it("reports the used shares of the disk, the heap, the memory and a quota", async () => {
  const { disk, heap, memory, quota } = await scraper({ dataDir: tmpdir(), resources: { quota: () => 0.25 } })();
  const { bavail, blocks } = statfsSync(tmpdir());
  expect(disk).toBeCloseTo(1 - bavail / blocks, 1);
  expect(quota).toBe(0.25);
  for (const ratio of process.platform === "linux" ? [heap, memory] : [heap]) {
    expect(ratio).toBeGreaterThan(0);
    expect(ratio).toBeLessThan(1);
  }
});

it.runIf(process.platform === "linux")("without a cgroup, a heap that has a flag is half of the memory", async () => {
  using _ = vi.spyOn(process, "constrainedMemory").mockReturnValue(0);
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("NODE_OPTIONS", "--max-old-space-size=512");
  const limitBytes = Math.min(totalmem(), 2 * getHeapStatistics().heap_size_limit);
  const { memory } = await scraper({})();
  const usedBytes = 1024 * Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))[1]);
  expect((memory * limitBytes) / usedBytes).toBeCloseTo(1, 0);
});

it("a resource that can't be measured has no sample, also if it had one before", async () => {
  let quotaBytes = 8;
  const scrape = scraper({ dataDir: "/no/such/folder", resources: { quota: () => 2 / quotaBytes } });
  expect(await scrape()).toHaveProperty("quota");
  quotaBytes = 0;
  expect(Object.keys(await scrape()).filter((name) => name !== "memory")).toEqual(["heap"]);
});
