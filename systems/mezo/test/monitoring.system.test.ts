/** The dashboard and the alerts may only name metrics that are exported. */

import { readFileSync } from "node:fs";
import { createWitness, monitorIntegrity, registerCapacityMetrics } from "@coracle/pod";
import { Registry } from "prom-client";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { registerBridgeMetrics } from "../src/node/bridge-metrics.ts";
import { registerMetrics } from "../src/node/metrics.ts";

const read = (name) => readFileSync(new URL(`../${name}`, import.meta.url), "utf8");
/** Metrics of other programs: Node.js, the kubelet and kube-state-metrics. */
const OTHERS = new Set([
  "process_cpu_seconds_total",
  "process_resident_memory_bytes",
  "kubelet_volume_stats_available_bytes",
  "kubelet_volume_stats_capacity_bytes",
  "kube_pod_container_status_last_terminated_exitcode",
  "kube_pod_container_status_restarts_total",
  "kube_statefulset_replicas",
  "kube_statefulset_status_replicas_updated",
  "kube_deployment_status_replicas_available",
  "kube_node_info",
]);

/** The series of a histogram count as the histogram. */
const metricsIn = (text) =>
  (text.match(/\b(cometbft|mezo|process|kubelet|kube)_\w+/g) ?? []).map((name) =>
    name.replace(/_(bucket|sum|count)$/, ""),
  );

it("a node exports every metric that the dashboard and the alerts name", () => {
  const registry = new Registry();
  const node = { registry, namespace: "cometbft", node: () => undefined, isCatchingUp: () => false, publicKey: "00" };
  registerMetrics(node);
  registerBridgeMetrics(registry, () => undefined);
  registerCapacityMetrics(registry, { prefix: "mezo" });
  createWitness({ health: { metrics: registry, serveJson() {}, ready() {} }, prefix: "mezo", data: [] });
  monitorIntegrity({ prefix: "mezo", health: { metrics: registry, serveJson() {}, ready() {} } });
  const sidecar = [...read("src/bridge/sidecar.ts").matchAll(/gauge\(\s*"(\w+)"/g)].map(([, name]) => name);
  const names = new Set([...registry.getMetricsAsArray().map(({ name }) => name), ...sidecar, ...OTHERS]);
  const alerts = parse(read("monitoring/alerts.yaml")).groups.flatMap(({ rules }) => rules.map(({ expr }) => expr));
  const panels = JSON.parse(read("monitoring/dashboard.json")).panels;
  const expressions = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
  expect(alerts.length).toBeGreaterThan(5);
  expect(expressions.length).toBeGreaterThan(15);
  for (const text of [...alerts, ...expressions])
    for (const name of metricsIn(text)) expect(names, text).toContain(name);
});
