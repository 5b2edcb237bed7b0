/** The dashboard and the alerts may only name metrics that are exported. */

import { readFileSync } from "node:fs";
import { registerCapacityMetrics } from "@coracle/pod";
import { Registry } from "prom-client";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { registerBridgeMetrics } from "../src/bridge/status/metrics.ts";
import { monitorData } from "../src/integrity/monitor.ts";
import { registerCalls, registerMetrics as registerNode } from "../src/node/metrics.ts";
import { registerMetrics as registerSequencer } from "../src/sequencer/metrics.ts";
import { registerSettlementMetrics } from "../src/settlement/metrics.ts";
import { registerSignerMetrics } from "../src/signer/metrics.ts";

const read = (name: string): string => readFileSync(new URL(`../${name}`, import.meta.url), "utf8");
/** Metrics of other programs: Node.js and the kubelet. */
const OTHERS = [
  "process_cpu_seconds_total",
  "process_resident_memory_bytes",
  "kubelet_volume_stats_available_bytes",
  "kubelet_volume_stats_capacity_bytes",
];

/** The series of a histogram count as the histogram. */
const metricsIn = (text: string): readonly string[] =>
  (text.match(/\b(mojave|process|kubelet)_\w+/g) ?? []).map((name) => name.replace(/_bucket$/, ""));

it("mojave exports every metric that the dashboard and the alerts use", () => {
  const registry = new Registry();
  registerNode(registry, undefined as never);
  registerCalls([registry]);
  registerCapacityMetrics(registry, { prefix: "mojave" });
  registerSequencer(registry).observe(undefined as never);
  registerSettlementMetrics(registry, undefined as never);
  registerBridgeMetrics(registry, undefined as never);
  registerSignerMetrics(registry, undefined as never);
  monitorData({ health: { metrics: registry, ready: () => {}, serveJson: () => {} } } as never);
  const prover = [...read("src/prover/run.ts").matchAll(/name: "(mojave_\w+)"/g)].map(([, name]) => name);
  const names = new Set([...registry.getMetricsAsArray().map(({ name }) => name), ...prover, ...OTHERS]);
  const alerts = parse(read("monitoring/alerts.yaml")).groups.flatMap(({ rules }) => rules.map(({ expr }) => expr));
  const panels = JSON.parse(read("monitoring/dashboard.json")).panels;
  const expressions = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
  expect(alerts.length).toBeGreaterThan(8);
  expect(expressions.length).toBeGreaterThan(15);
  // The backup agent's metrics are checked in packages/cli.
  for (const text of [...alerts, ...expressions].filter((each) => !each.includes("coracle_backup_"))) {
    expect(metricsIn(text), text).not.toEqual([]);
    for (const name of metricsIn(text)) expect(names, text).toContain(name);
  }
});
