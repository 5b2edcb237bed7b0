/** The steps of the faults that delete a disk, on a model of the embedded cluster's API. */
import { describe, expect, it } from "vitest";
import { faults } from "../src/faults/faults.ts";
import { waitUntilNone } from "../src/wait.ts";

const podOf = (name: string, uid: number) => ({
  metadata: { name, uid: String(uid) },
  spec: { containers: [{ name: "a" }], volumes: [{ persistentVolumeClaim: { claimName: `data-${name}` } }] },
  status: {
    phase: "Running",
    conditions: [{ type: "Ready", status: "True" }],
    containerStatuses: [{ name: "a", restartCount: 0 }],
  },
});

/** `a-0` leads. Resolves with what was done to the members, in order, and with the fault's findings. */
async function inject(fault: string, plugin: object, { refuses = "", losses = [] } = {}) {
  const steps: string[] = [];
  const specs = new Map();
  let [leader, claims] = ["a-0", 0];
  let pods = ["a-0", "a-1", "a-2"].map((name) => podOf(name, 0));
  const restart = (names: string[]) => {
    const status = (pod) => ({ ...pod.status, containerStatuses: [{ name: "a", restartCount: steps.length }] });
    pods = pods.map((pod) => (names.includes(pod.metadata.name) ? { ...pod, status: status(pod) } : pod));
  };
  const perform = ({ kind, pods: names }) => {
    steps.push(`${kind} ${names}`);
    if (kind === "power-loss" || kind === "kill") restart(names);
  };
  const kube = {
    raw: async () => ({}),
    async create(_, { metadata, spec }) {
      specs.set(metadata.name, spec);
      if (spec.kind !== "power-loss") perform(spec);
    },
    patch: async (_, name) => perform(specs.get(name)),
    get: async (_, name) => ({
      metadata: { uid: claims },
      status: { phase: specs.get(name)?.kind === refuses ? "Failed" : "Active" },
    }),
    async delete({ plural }, name) {
      specs.delete(name);
      if (plural === "persistentvolumeclaims") claims = steps.push(`delete ${name}`);
      if (plural === "pods") pods = pods.map((pod) => (pod.metadata.name === name ? podOf(name, steps.length) : pod));
    },
  };
  const wait = (missing) => waitUntilNone(missing, { timeoutMs: 30_000, pollMs: 1 });
  const access = { members: () => pods.map(({ metadata }) => metadata), leader: () => leader };
  const handOver = async (_, __, to: string) => {
    leader = to;
    steps.push(`hand over to ${to}`);
  };
  const injecting = faults[fault].inject({
    context: { kube, namespace: "n", access, findLosses: async () => losses },
    plugin: { container: "a", unsettled: async () => undefined, handOver, ...plugin },
    ...{ leader: { name: "a-0" }, pod: pods[0], pods: () => pods, newLeaders: () => ["a-1"] },
    ...{ holdMs: 0, timeoutMs: 30_000, pause: async () => {}, log: () => {}, wait },
    waitFor: (what, condition) => wait(async () => ((await condition()) ? undefined : what)),
  });
  const injection = await injecting.catch(({ code }) => ({ findings: () => code }));
  await injection.completed?.();
  await injection.heal?.();
  expect([...specs.keys()], "faults that were left in force").toEqual([]);
  return { steps, findings: injection.findings() };
}

describe("power-loss-failover", () => {
  const outage = ["api-error a-0,a-1,a-2", "power-loss a-1,a-2", "pause a-0"];

  it("deletes the leader's disk after the followers have lost power", async () => {
    expect(await inject("power-loss-failover", { allowWipe: true })).toEqual({
      steps: [...outage, "delete data-a-0"],
      findings: { includes: ["wipe"] },
    });
  });

  it.each([
    ["without allowWipe", {}],
    ["if a follower is out of sync at the last moment", { allowWipe: true, unsettled: async () => "a-1 to catch up" }],
    ["if a member does not answer then", { allowWipe: true, unsettled: () => Promise.reject() }],
  ])("only freezes the leader %s", async (_, plugin) => {
    expect(await inject("power-loss-failover", plugin)).toEqual({ steps: outage, findings: {} });
  });

  it("does nothing if the system says that something would be lost", async () => {
    const losses = [{ kind: "data", text: "Only here." }];
    expect(await inject("power-loss-failover", { allowWipe: true }, { losses })).toEqual({
      steps: [],
      findings: "impossible",
    });
  });
});

describe("snapshot", () => {
  const ofEmptyDisk = (firstIndex: number) => ({
    needsEmptyDisk: true,
    addBallast: async () => 1,
    logOf: async () => ({ firstIndex, lastIndex: 9 }),
  });

  it("empties a follower, makes it lead, and then cuts the power", async () => {
    expect(await inject("snapshot", { allowWipe: true, snapshots: ofEmptyDisk(5) })).toEqual({
      steps: ["delete data-a-1", "hand over to a-1", "power-loss a-0,a-1,a-2"],
      findings: { includes: ["power-loss", "wipe"] },
    });
  });

  it("is not tried if that follower has got the whole log instead", async () => {
    const { findings } = await inject("snapshot", { allowWipe: true, snapshots: ofEmptyDisk(1) });
    expect(findings.untried).toBe("a snapshot");
  });

  it("empties no follower without allowWipe", async () => {
    expect(await inject("snapshot", { snapshots: ofEmptyDisk(5) })).toEqual({ steps: [], findings: "impossible" });
  });

  it("otherwise outruns a follower, and only kills programs that can't lose power", async () => {
    const lastIndexes = [3, 9];
    const logOf = async (_, { name }) =>
      name === "a-1" ? { firstIndex: 1, lastIndex: lastIndexes.shift() } : { firstIndex: 6, lastIndex: 9 };
    expect(await inject("snapshot", { snapshots: { logOf } }, { refuses: "power-loss" })).toEqual({
      steps: ["partition a-1", "hand over to a-1", "kill a-0,a-1,a-2"],
      findings: { includes: ["reboot"] },
    });
  });
});
