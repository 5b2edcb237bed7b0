import { openReader } from "@coracle/base/readers";
import { expect, it, onTestFinished } from "vitest";
import { monitorIntegrity, serveHealth, silentLogger } from "../src/index.ts";

it("metrics show the age of the oldest open reader", async () => {
  const health = await serveHealth({ port: 0, env: {}, defaultMetrics: false });
  const source = { check: async () => {}, onDamage() {}, problem: () => undefined, digests: () => [] };
  const monitor = monitorIntegrity({ source, health, logger: silentLogger, member: "a", prefix: "store" });
  onTestFinished(() => monitor.stop().then(() => health.stop()));
  const scrape = async () => (await fetch(`http://127.0.0.1:${health.port}/metrics`)).text();
  const metric = async (name) => Number((await scrape()).match(`\n${name} (.+)`)[1]);
  const reader = openReader({ owner: "a backup" });
  onTestFinished(reader.close);
  expect(await metric("store_open_readers")).toBe(1);
  expect(await metric("store_oldest_reader_age_seconds")).toBeGreaterThan(0);
  reader.close();
  expect(await metric("store_oldest_reader_age_seconds")).toBe(0);
});
