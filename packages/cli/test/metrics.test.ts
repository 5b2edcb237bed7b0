/** Metrics of pods, read through the API server. */
import { readFileSync } from "node:fs";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { metricsOf, metricWarningsOf } from "../src/connection/metrics.ts";

const pod = (name, probe) => ({
  metadata: { name, namespace: "shop" },
  spec: { containers: [{ name: "main", ports: [{ name: "http", containerPort: 8090 }], ...probe }] },
  status: { conditions: [{ type: "Ready", status: "True" }] },
});

it("warns of a primary of kvstore that refuses writes, but not of replicas, which always do", async () => {
  const { details } = JSON.parse(readFileSync(`${root}/systems/kvstore/package.json`, "utf8")).coracle;
  const raw = async ({ path }) =>
    `kvstore_is_primary ${path.includes("replica") ? 0 : 1}\nkvstore_writes_blocked ${path.includes("healthy") ? 0 : 1}`;
  const pods = ["healthy", "blocked", "replica"].map((name) => pod(name, {}));
  expect(await metricWarningsOf(details, pods, { raw })).toEqual([
    "blocked is the primary, and refuses writes. See KvstoreWritesBlocked in docs/runbooks/member-down.md",
  ]);
});

it("warns once of a store that could not be restored in place, with the largest shortfall", async () => {
  const { details } = JSON.parse(readFileSync(`${root}/systems/kvstore/package.json`, "utf8")).coracle;
  const raw = async ({ path }) => `kvstore_restore_shortfall_bytes ${Number(/db-(\d)/.exec(path)?.[1]) * 2 ** 20}`;
  const pods = ["db-0", "db-1", "db-2"].map((name) => pod(name, {}));
  expect(await metricWarningsOf(details, pods, { raw })).toEqual([
    expect.stringContaining("Enlarge the volume of db-1, db-2 by at least 2.0 MiB."),
  ]);
});

it("metrics are fetched over HTTPS if a probe of the same port uses HTTPS", async () => {
  const pods = [
    pod("plain", { readinessProbe: { httpGet: { port: 8090 } } }),
    pod("by-number", { readinessProbe: { httpGet: { port: 8090, scheme: "HTTPS" } } }),
    pod("by-name", { startupProbe: { httpGet: { port: "http", scheme: "HTTPS" } } }),
    pod("other-port", { livenessProbe: { httpGet: { port: 443, scheme: "HTTPS" } } }),
  ];
  const paths: string[] = [];
  const kube = {
    raw: async ({ path }) => {
      paths.push(path);
      return "applied 7\n";
    },
  };
  const values = await metricsOf({ metricsPort: 8090 }, ["applied"], pods, kube);
  expect([...values]).toEqual(pods.map(({ metadata }) => [metadata.name, { applied: 7 }]));
  expect(paths).toEqual(
    ["plain:8090", "https:by-number:8090", "https:by-name:8090", "other-port:8090"].map(
      (target) => `/api/v1/namespaces/shop/pods/${target}/proxy/metrics`,
    ),
  );
});

it.each(["kvstore", "whitewater"])("names the slow member that the leader of %s reports", async (system) => {
  const { details } = JSON.parse(readFileSync(`${root}/systems/${system}/package.json`, "utf8")).coracle;
  const raw = async ({ path }) =>
    path.includes("leader") ? `${system}_slow_member{member="db-2",cause="link"} 1` : "";
  expect(await metricWarningsOf(details, [pod("leader", {}), pod("db-2", {})], { raw })).toEqual([
    expect.stringMatching(/^db-2 has a much slower link than the other members/),
  ]);
});
