/** What the pages show of pods, faults and drills, from the objects of the API. */
import { describe, expect, it } from "vitest";
import { samplesOf } from "../../src/connection/metrics.ts";
import { faultRow, podRow } from "../../src/dashboard/cards.ts";
import { podsByGroup, wantedPods } from "../../src/dashboard/groups.ts";
import { healthOf } from "../../src/dashboard/health.ts";
import { formatLogLine } from "../../src/dashboard/log-line.ts";
import { Rows } from "../../src/dashboard/rows.ts";
import { whyNotReady } from "../../src/readiness/why-not-ready.ts";

const ready = { conditions: [{ type: "Ready", status: "True" }] };
const pod = (name, status = ready, labels = { app: "store" }, namespace = "shop") => ({
  metadata: { name, namespace, labels: { ...labels, "statefulset.kubernetes.io/pod-name": name } },
  spec: { nodeName: "node-1", containers: [{ name: "main" }] },
  status,
});
const waiting = (reason, message) => ({
  containerStatuses: [{ name: "main", state: { waiting: { reason, message } } }],
});

describe("a pod that is not ready", () => {
  it.each([
    [ready, undefined],
    [{}, "is starting"],
    [waiting("ContainerCreating"), "is starting"],
    [waiting("CrashLoopBackOff", "back-off 10s"), "waits: CrashLoopBackOff, back-off 10s"],
    [{ containerStatuses: [{ name: "main", state: { running: {} } }] }, "runs, but is not ready yet"],
    [
      { containerStatuses: [{ name: "main", state: { running: {} }, started: false }] },
      "runs, but has not passed its startup probe",
    ],
    [
      { containerStatuses: [{ name: "main", state: { terminated: { exitCode: 137, reason: "OOMKilled" } } }] },
      "ended with 137 (OOMKilled)",
    ],
    [
      { conditions: [{ type: "PodScheduled", status: "False", message: "0/1 nodes fit" }] },
      "waits for a node: 0/1 nodes fit",
    ],
  ])("reports why (%#)", (status, expected) => {
    expect(whyNotReady(pod("store-0", status))).toBe(expected);
  });

  it("names a node that is down", () => {
    const conditions = [
      { type: "Ready", status: "False" },
      { type: "ContainersReady", status: "True" },
    ];
    const lost = { spec: { nodeName: "node2", containers: [] }, status: { conditions } };
    expect(whyNotReady(lost)).toBe("is on the node node2, which is NotReady");
  });

  it("is stopping once it is being deleted, even if it still answers", () => {
    const stopping = pod("store-0");
    stopping.metadata.deletionTimestamp = "2026-01-01T00:00:00Z";
    expect(whyNotReady(stopping)).toBe("is stopping");
  });
});

describe("the dashboard's groups of pods", () => {
  const store = {
    id: "store",
    title: "store",
    workloads: [
      {
        namespace: "shop",
        name: "store",
        selector: { matchExpressions: [{ key: "app", operator: "In", values: ["store"] }] },
      },
    ],
  };

  it("are systems first, and then the other pods of each namespace; finished jobs are left out", () => {
    const others = [pod("web-10", ready, { app: "web" }), pod("web-9", ready, { app: "web" })];
    const elsewhere = pod("store-0", ready, { app: "store" }, "test");
    const done = pod("backup-1", { phase: "Succeeded" }, { app: "backup" });
    const members = podsByGroup([...others, done, elsewhere, pod("store-0")], [store]);
    const names = [...members].map(([id, { pods }]) => [id, ...pods.map(({ metadata }) => metadata.name)]);
    expect(names).toEqual([
      ["store", "store-0"],
      ["test/", "store-0"],
      ["shop/", "web-9", "web-10"],
    ]);
  });

  it("count the pods that are missing", () => {
    const set = (uid, replicas, name = "store") => ({ metadata: { name, namespace: "shop", uid }, spec: { replicas } });
    const owned = (name) => ({ ...pod(name), metadata: { ...pod(name).metadata, ownerReferences: [{ uid: "1" }] } });
    const members = { group: store, pods: [owned("store-0"), owned("store-1")] };
    expect(wantedPods(members, [set("1", 3), set("2", 9, "other")])).toBe(3);
    expect(wantedPods(members, [set("1", 1)])).toBe(2);
    expect(wantedPods(members, [])).toBe(2);
  });

  it("are omitted if they have no pods", () => {
    expect(podsByGroup([], [store]).size).toBe(0);
  });
});

const system = {
  role: { label: "role", leader: "master", otherwise: "replica" },
  details: { metricsPort: 1, columns: { LAG: "lag", KEYS: "keys" } },
};
const told = { roles: new Map([["store-0", "master"]]), details: new Map([["store-0", { lag: 0 }]]) };

describe("a pod's row", () => {
  it("has the pod's readiness, role and system-specific details", () => {
    const row = podRow(pod("store-0"), system, told, []);
    expect(row).toMatchObject({ name: "store-0", ready: true, role: "master", leads: true, facts: [["LAG", "0"]] });
    expect(row).not.toHaveProperty("why");
    expect(podRow(pod("store-1"), system, told, []).leads).toBe(false);
  });

  it("shows whether a fault's NetworkPolicy selects the pod", () => {
    const named = { key: "statefulset.kubernetes.io/pod-name", operator: "In", values: ["store-0"] };
    const policy = (namespace) => ({
      metadata: { name: "fault-partition-1", namespace },
      spec: { podSelector: { matchExpressions: [named] } },
    });
    const isCut = (name, namespace) => podRow(pod(name), system, told, [policy(namespace)]).isCut;
    expect([isCut("store-0", "shop"), isCut("store-1", "shop"), isCut("store-0", "test")]).toEqual([
      true,
      false,
      false,
    ]);
  });
});

describe("the one-line health summary", () => {
  const rowOf = (name, change = {}) => ({ name, ready: true, leads: false, ...change });
  const leader = rowOf("a-0", { leads: true });
  const unready = (name) => rowOf(name, { ready: false });
  it.each([
    [[], false, "waiting", "No pod runs here."],
    [[rowOf("a-0")], false, "well", "The only pod is ready."],
    [[leader, rowOf("a-1")], true, "well", "All 2 pods are ready, and a-0 leads."],
    [[leader, unready("a-1")], true, "waiting", "a-1 is not ready, and a-0 leads."],
    [[unready("a-0"), unready("a-1"), unready("a-2")], false, "waiting", "a-0 and 2 other pods are not ready."],
    [[rowOf("a-0"), unready("a-1")], true, "ill", "Nobody leads; 1 of 2 pods is ready."],
  ])("describes the pods' readiness and the leader (%#)", (pods, elects, state, text) => {
    expect(healthOf(pods, pods.length, elects)).toEqual({ state, text });
  });

  it("counts the pods that are missing", () => {
    const text = "2 of 3 pods are ready, and a-0 leads.";
    expect(healthOf([leader, rowOf("a-1")], 3, true)).toEqual({ state: "waiting", text });
  });
});

describe("a fault's row", () => {
  const spec = { kind: "pause", durationMs: 30_000 };
  const status = { phase: "Active", startTime: "2026-01-01T00:00:00Z", affected: ["shop/store-0"] };

  it("shows when the fault ends, and disappears afterwards", () => {
    const until = Date.parse("2026-01-01T00:00:30Z");
    expect(faultRow({ id: "pause-1", spec, status })).toEqual({
      name: "pause-1",
      title: "paused",
      affected: ["shop/store-0"],
      until,
    });
    expect(faultRow({ id: "pause-1", spec, status: { ...status, phase: "Over" } })).toBeUndefined();
    expect(faultRow({ id: "x", spec: { kind: "api-hang" }, status })).not.toHaveProperty("until");
  });
});

it("JSON log lines are reformatted for reading, and others stay as they are", () => {
  const line = JSON.stringify({ time: "t", level: "warn", msg: "no leader", pod: "a-0", epoch: 3, peers: ["b"] });
  expect(formatLogLine(line)).toEqual({ kind: "warning", text: 'no leader epoch=3 peers=["b"]' });
  expect(formatLogLine("{ not JSON")).toEqual({ kind: "log", text: "{ not JSON" });
  expect(formatLogLine("x".repeat(5_000)).text).toHaveLength(1_000);
});

it("metrics are read by name, with their labels", () => {
  const text = '# HELP lag Lag\nlag{replica="a-1",zone="x"} 7\nlag{replica="a-2"} 0\nkeys 12\nlag_seconds 1\n';
  expect(samplesOf(text, ["lag", "keys"])).toEqual([
    { metric: "lag", labels: { replica: "a-1", zone: "x" }, value: 7 },
    { metric: "lag", labels: { replica: "a-2" }, value: 0 },
    { metric: "keys", labels: {}, value: 12 },
  ]);
});

it("only state entries that have changed are sent to the dashboard's pages", () => {
  const rows = new Rows();
  expect(rows.apply({ a: [1], b: 2 })).toEqual({ a: [1], b: 2 });
  expect(rows.apply({ a: [1], b: 3, c: null })).toEqual({ b: 3 });
  expect(rows.apply({ a: [1] })).toBeUndefined();
  expect(rows.apply({ a: null })).toEqual({ a: null });
  expect(rows.all()).toEqual({ b: 3 });
});
