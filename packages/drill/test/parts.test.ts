import { KubeError, resources } from "@coracle/kube";
import { Random } from "@coracle/sim";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { describe, expect, it } from "vitest";
import { runDrill } from "../src/drill.ts";
import { selects } from "../src/faults/partition.ts";
import { reshard } from "../src/faults/reshard.ts";
import { operationPicker, readBack, startLoad } from "../src/load.ts";
import { createNames } from "../src/names.ts";
import { pageOf } from "../src/page.ts";
import type { Access, DrillPlugin, Outcome } from "../src/plugin.ts";
import { findStuckPod, missingReadyPods } from "../src/readiness.ts";
import { HistoryRecorder } from "../src/recorder.ts";
import { type DrillReport, violatedGuarantees } from "../src/report.ts";
import { summaryOf } from "../src/summary.ts";
import { findLeader } from "../src/terms.ts";
import { checkHistory } from "../src/verdict.ts";
import { isRolledOut } from "../src/workloads.ts";

type Input = { readonly op: "get" } | { readonly op: "set"; readonly value: string };

/** A register that forgets every `forgets`-th write after it has acknowledged it. */
function registers(forgets: number): DrillPlugin<string | null, Input, string | null> {
  const values = new Map<string, string>();
  let writes = 0;
  const perform = async (key: string, input: Input): Promise<Outcome<string | null>> => {
    await new Promise((resolve) => setImmediate(resolve));
    if (input.op === "get") return { kind: "done", output: values.get(key) ?? null };
    if (++writes % forgets !== 0) values.set(key, input.value);
    return { kind: "done", output: "OK" };
  };
  return {
    port: 1,
    container: "c",
    leader: "l",
    readBack: { op: "get" },
    operations: {
      get: { isWrite: false, weight: 1, plan: (names) => ({ key: names.shared(), input: { op: "get" } }) },
      set: {
        isWrite: true,
        weight: 1,
        plan: (names) => ({ key: names.fresh(), input: { op: "set", value: names.value() } }),
      },
    },
    model: {
      initial: null,
      step: (state, input, output) =>
        input.op === "set" ? { state: input.value } : output === state ? { state } : undefined,
      print: (state) => String(state),
    },
    connect: () => ({ perform, close: () => undefined }),
    processId: async () => undefined,
    unsettled: async () => undefined,
  };
}

const access: Access = { members: () => [], secret: async () => undefined };

async function drilled(forgets: number) {
  const plugin = registers(forgets);
  const recorder = new HistoryRecorder<Input, string | null>();
  const load = { plugin, access, recorder, random: new Random(7), clients: 4, mix: { get: 1, set: 1 }, prefix: "p" };
  const running = startLoad(load);
  await expect.poll(() => recorder.counts.writes, { timeout: 10_000 }).toBeGreaterThan(50);
  await running.stop();
  await expect(readBack({ ...load, signal: AbortSignal.abort() })).rejects.toMatchObject({ name: "AbortError" });
  expect(await readBack(load)).toEqual([]);
  return checkHistory(recorder.history, plugin, recorder.lastWrites);
}

describe("the load generator", () => {
  it("finds no violation in registers that keep acknowledged writes", async () => {
    expect(await drilled(Number.POSITIVE_INFINITY)).toMatchObject({ lost: [], isLinearizable: true });
  });

  it("detects registers that lose writes", async () => {
    const verdict = await drilled(10);
    expect(verdict.lostWrites[0]).toMatchObject({ key: verdict.lost[0], input: { op: "set" }, found: null });
    expect(verdict.lost.length).toBeGreaterThan(3);
    expect(verdict.isLinearizable).toBe(false);
  });

  it("picks operations by their weights, and refuses unknown operation names", () => {
    const { operations } = registers(1);
    const pick = operationPicker(operations, { get: 3, set: 1 });
    const random = new Random(1);
    const drawn = Array.from({ length: 400 }, () => pick(random).isWrite).filter(Boolean).length;
    expect(drawn).toBeGreaterThan(60);
    expect(drawn).toBeLessThan(140);
    expect(() => operationPicker(operations, { push: 1 })).toThrow(/no operation push.*get, set/);
    expect(() => operationPicker(operations, {})).toThrow(/empty/);
    expect(() => operationPicker(operations, { get: 1, set: 0 })).toThrow(/no write. Add one of: set/);
  });

  it("generates the same keys for the same seed, and rotates shared keys after a while", () => {
    const keys = (seed: number) => {
      const names = createNames("p", new Random(seed));
      return Array.from({ length: 2100 }, () => names.shared());
    };
    expect(keys(3)).toEqual(keys(3));
    expect(keys(3)[0]).toMatch(/^p:g0:/);
    expect(keys(3).at(-1)).toMatch(/^p:g1:/);
  });
});

it("the recorder counts writes and failures per time slice, including empty slices", () => {
  let now = 0;
  const recorder = new HistoryRecorder<string, string>(() => now);
  const call = { client: "c", key: "k", input: "i", calledAt: 0 };
  now = 50;
  recorder.record(call, true, { kind: "done", output: "o" });
  now = 250;
  recorder.record(call, false, { kind: "unknown", reason: "" });
  recorder.record(call, true, { kind: "unknown", reason: "" });
  recorder.record(call, true, { kind: "refused", reason: "" });
  now = 390;
  expect(recorder.slices().map(({ writes, failures }) => [writes, failures])).toEqual([
    [1, 0],
    [0, 0],
    [0, 3],
    [0, 0],
  ]);
  expect(recorder.history.map(({ returnedAt }) => returnedAt)).toEqual([50, Number.POSITIVE_INFINITY]);
});

it.each([
  [{ matchLabels: { app: "kv" } }, true],
  [{ matchLabels: { app: "web" } }, false],
  [{}, true],
  [{ matchExpressions: [{ key: "app", operator: "In", values: ["kv", "web"] }] }, true],
  [{ matchExpressions: [{ key: "app", operator: "NotIn", values: ["kv"] }] }, false],
  [{ matchExpressions: [{ key: "zone", operator: "Exists" }] }, false],
  [{ matchExpressions: [{ key: "zone", operator: "DoesNotExist" }] }, true],
])("the label selector %j matches a pod: %s", (selector, isSelected) => {
  expect(selects(selector, { metadata: { labels: { app: "kv" } } })).toBe(isSelected);
});

it("a rollout is done only when every replica is updated and ready", () => {
  const status = { observedGeneration: 2, replicas: 3, readyReplicas: 3, updatedReplicas: 3 };
  const set = (change: object): StatefulSet =>
    ({ metadata: { generation: 2 }, spec: { replicas: 3 }, status: { ...status, ...change } }) as StatefulSet;
  expect(isRolledOut(set({}))).toBe(true);
  for (const change of [{ observedGeneration: 1 }, { replicas: 4 }, { readyReplicas: 2 }, { updatedReplicas: 1 }])
    expect(isRolledOut(set(change))).toBe(false);
});

it("a rollout to zero replicas is done, although Kubernetes then omits most counters", () => {
  const set = { metadata: { generation: 2 }, spec: { replicas: 0 }, status: { observedGeneration: 2, replicas: 0 } };
  expect(isRolledOut(set as StatefulSet)).toBe(true);
});

const report: DrillReport = {
  system: "kv<b>",
  cluster: "here",
  startedAt: "2026-01-01T00:00:00.000Z",
  durationMs: 2000,
  seed: 1,
  clients: 2,
  mix: { get: 1 },
  faults: [
    {
      fault: "kill",
      target: "kv-0",
      how: "SIGKILL",
      atMs: 500,
      detectedMs: 10,
      electedMs: 300,
      firstWriteMs: 320,
      newLeader: "kv-1",
      downtimeMs: 330,
      recoveredMs: 900,
    },
  ],
  skipped: [],
  downtime: [{ fault: "kill", count: 1, p50Ms: 330, p99Ms: 330, maxMs: 330 }],
  operations: { reads: 3, writes: 4, refused: 1, unknown: 0 },
  lost: [],
  unread: [],
  isLinearizable: true,
  badHistory: [],
  slices: [
    { atMs: 0, reads: 1, writes: 2, failures: 0 },
    { atMs: 100, reads: 2, writes: 2, failures: 1 },
  ],
  broken: [],
};

describe("a drill's report", () => {
  it("lists each violated guarantee, and none if all held", () => {
    const badHistory = [{ client: "c", key: "k9", input: "i", output: "o", calledAt: 0, returnedAt: 1 }];
    expect(violatedGuarantees(report)).toEqual([]);
    expect(violatedGuarantees({ ...report, lost: ["k1"] })).toEqual([expect.stringContaining("k1")]);
    expect(violatedGuarantees({ ...report, unread: ["k2"] })).toEqual([expect.stringContaining("k2")]);
    expect(violatedGuarantees({ ...report, isLinearizable: false, badHistory })).toEqual([
      expect.stringContaining("k9"),
    ]);
    const faults = report.faults.map((fault) => ({ ...fault, broken: ["kv-1 restarted."] }));
    expect(violatedGuarantees({ ...report, faults })).toEqual(["Under kill: kv-1 restarted."]);
    expect(violatedGuarantees({ ...report, gaveUp: "Waited in vain." })).toEqual([
      "The drill gave up: Waited in vain.",
    ]);
  });

  it("renders as a self-contained HTML page with escaped text", () => {
    const page = pageOf(report);
    expect(page).toContain("<svg");
    expect(page).toContain("prefers-color-scheme: dark");
    expect(page).toContain("kv&lt;b&gt;");
    expect(page).not.toMatch(/https?:\/\/|<script|<link|@import/);
  });

  it("labels faults in the plot where there is room, and gives each a tooltip", () => {
    const faults = [0, 10, 20, 5000, 9000].map((atMs) => ({ ...report.faults[0], atMs, fault: "partition" }));
    const slices = Array.from({ length: 100 }, (_, n) => ({ atMs: n * 100, reads: 1, writes: 1, failures: 0 }));
    const page = pageOf({ ...report, faults: faults as DrillReport["faults"], slices });
    expect(page.match(/middle">partition</g)).toHaveLength(3);
    expect(page.match(/<title>partition at /g)).toHaveLength(5);
  });

  it("says in its verdict that a reshard met no attack", async () => {
    const pod = { status: { phase: "Running" }, spec: { containers: [{ env: [{ name: "SHARDS_FILE" }] }] } };
    const context = { kube: { raw: async () => ({ layout: { shards: 1 } }) } };
    const { findings } = await reshard.inject({
      context,
      plugin: { shards: { rule: {} } },
      pods: () => [pod],
    } as never);
    const faults = report.faults.map((fault) => ({ ...fault, ...findings?.() }));
    expect(summaryOf({ ...report, faults })).toContain("Not tried: attacks while slots move.");
    expect(pageOf({ ...report, faults })).toContain("under the faults that took effect");
  });

  it("lists skipped faults, claims no success without a verdict, and counts the checked writes", () => {
    expect(summaryOf(report)).toMatch(/Every promise held. 4 acknowledged writes were checked.$/);
    const skipped = [{ fault: "pause", reason: "it is made of stone" }] as const;
    expect(summaryOf({ ...report, skipped })).toMatch(
      /pause can't take effect here: it is made of stone.*Not tried: pause/s,
    );
    for (const show of [summaryOf, pageOf]) expect(show({ ...report, noVerdict: "Who knows." })).not.toContain("held");
    for (const show of [summaryOf, pageOf])
      expect(show({ ...report, gaveUp: "Waited in vain." })).toContain("as far as the drill got");
  });

  it("reports if a killed leader came back before another member took over", () => {
    for (const show of [summaryOf, pageOf]) {
      const tells = (newLeader: string | undefined) =>
        show({ ...report, faults: report.faults.map((fault) => ({ ...fault, newLeader })) }).includes("a restart");
      expect(["kv-1", "kv-0", undefined].map(tells)).toEqual([false, true, true]);
    }
  });

  it("names lost writes with their time since the fault, and marks them in the plot", () => {
    const lostWrites = [{ key: "k7", input: "v1", acknowledgedAtMs: 1750, found: null }];
    expect(summaryOf({ ...report, lostWrites })).toMatch(/k7 +"v1" +1.25 s after kill of kv-0 +null/);
    expect(pageOf({ ...report, lostWrites })).toMatch(/fill="var\(--lost\)".*<td>k7<\/td>/s);
  });

  it("prints as a table in the terminal", () => {
    expect(summaryOf(report)).toMatch(/kill +kv-0 +10 ms +300 ms +320 ms +330 ms/);
    expect(summaryOf({ ...report, broken: ["It broke."] })).toContain("BROKEN: It broke.");
  });
});

describe("the wait for pods after a fault", () => {
  const pod = (name: string, ready: "True" | "False", deletionTimestamp?: string): Pod => ({
    metadata: { name, deletionTimestamp },
    status: { conditions: [{ type: "Ready", status: ready }] },
  });

  it("counts a pod that is gone and not replaced yet", () => {
    expect(missingReadyPods([pod("a", "True"), pod("b", "True")], 3)).toBe("1 of 3 pods to come back");
    expect(missingReadyPods([pod("a", "True"), pod("b", "True")], 2)).toBeUndefined();
  });

  it("names a pod that is not ready or is terminating", () => {
    expect(missingReadyPods([pod("a", "True"), pod("b", "False")], 2)).toBe("b to be ready");
    expect(missingReadyPods([pod("a", "True", "2026-01-01T00:00:00Z")], 1)).toBe("a to be ready");
  });
});

describe("the watches of pods and of the Lease", () => {
  function clusterWithout(forbidden?: object) {
    const open = new Set();
    const pod = { metadata: { name: "a-0" }, status: { podIP: "a" } };
    const watch = (resource, { onInterrupt }) => ({
      stop: () => open.delete(resource),
      async *[Symbol.asyncIterator]() {
        open.add(resource);
        if (resource === forbidden) return onInterrupt?.(new KubeError("forbidden", "no access"));
        yield { type: "replaced", objects: [resource === resources.pods ? pod : { spec: { holderIdentity: "a-0" } }] };
      },
    });
    return { open, context: { kube: { watch }, labels: {}, reach: () => ({}) } as never };
  }

  it("find the leader, and then stop", async () => {
    const { open, context } = clusterWithout();
    expect(await findLeader(context, registers(1))).toMatchObject({ members: ["a-0"], leader: "a-0" });
    expect(open.size).toBe(0);
  });

  it.each(["pods", "leases"])("end the drill with the API's error if it may not list %s", async (name) => {
    const { open, context } = clusterWithout(resources[name]);
    await expect(runDrill({ context, plugin: registers(1), faults: [] } as never)).rejects.toThrow("no access");
    expect(open.size).toBe(0);
  });
});

it("a client that throws is closed, and its error is kept until the load stops", async () => {
  let isClosed = false;
  const client = { perform: () => Promise.reject(new TypeError("a bug")), close: () => (isClosed = true) };
  const plugin = { ...registers(1), connect: () => client };
  const recorder = new HistoryRecorder<Input, string | null>();
  const load = startLoad({ plugin, access, recorder, random: new Random(7), clients: 1, mix: { set: 1 }, prefix: "p" });
  await new Promise((resolve) => setImmediate(resolve));
  await expect(load.stop()).rejects.toThrow("a bug");
  expect(isClosed).toBe(true);
});

it("names a crash loop as the cause of a wait, but not a crash that is over", () => {
  const container = { name: "db", image: "", imageID: "", ready: false, restartCount: 3 };
  const lastState = { terminated: { exitCode: 1 } };
  const causeIn = (state: object) =>
    findStuckPod([{ metadata: { name: "db-1" }, status: { containerStatuses: [{ ...container, lastState, state }] } }]);
  expect(causeIn({ waiting: { reason: "CrashLoopBackOff" } })).toContain(
    "db-1 is in CrashLoopBackOff after exit code 1",
  );
  expect(causeIn({ running: {} })).toBeUndefined();
});
