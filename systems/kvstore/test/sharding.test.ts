/** How pods become shards, whatever the operator does and in whatever order. */
import { readFileSync } from "node:fs";
import type { Peer } from "@coracle/pod";
import { describe, expect, it } from "vitest";
import { shards as drilled } from "../src/drill-shards.ts";
import { LASTING_MS, LastingProblems } from "../src/node/sharding/lasting-problems.ts";
import { annotationsOf, layoutIn } from "../src/node/sharding/layout.ts";
import { type LayoutInputs, neededReplicas, nextLayout } from "../src/node/sharding/next-layout.ts";
import { type PlacementInputs, placeMember } from "../src/node/sharding/placement.ts";
import { firstSetOf, shardOfPod } from "../src/node/sharding/pod-names.ts";
import { PodTopology } from "../src/node/sharding/pod-topology.ts";
import { reportOf } from "../src/node/sharding/report.ts";
import { parseShardSettings } from "../src/node/sharding/shard-settings.ts";
import { ShardSupervisor } from "../src/node/sharding/supervisor.ts";
import type { ReshardProgress } from "../src/shards/types.ts";
import { SHARDS_VERSION } from "../src/store/versions.ts";

const pods = (...ordinals: number[]): string[] => ordinals.map((n) => `kv-${n}`);
const layout = { membersPerShard: 3, shards: 2 };
const perShard = { ...layout, statefulSetPerShard: true } as const;

it("a pod's name gives its shard only in the layout that has such a pod", () => {
  const names = ["kv-2", "kv-3", "kv-shard-2-0", "kv-shard-2-3", "kv-other-0"];
  const shardsIn = (annotations = {}) =>
    names.map((pod) => shardOfPod("kv", pod, layoutIn(annotations)) ?? "-").join("");
  expect([shardsIn(), shardsIn(annotationsOf(layout)), shardsIn(annotationsOf(perShard))]).toEqual([
    "00---",
    "01---",
    "0-2--",
  ]);
  expect(["kv-leader", "kv-shard-1-leader"].map((lease) => firstSetOf("kv-shard-1", lease))).toEqual([
    "kv",
    "kv-shard-1",
  ]);
});

describe("a pod starts", () => {
  const data = (...inSync: number[]) => ({ dataId: "ours", members: pods(...inSync) });
  const placed = (inputs: Partial<PlacementInputs>) =>
    placeMember({
      set: "kv",
      ordinal: 3,
      settings: {},
      membership: undefined,
      dataId: undefined,
      lease: { layout, data: data(0, 1, 2) },
      isRenewed: true,
      ...inputs,
    });
  const waits = (reason: string) => ({ kind: "wait", reason: expect.stringContaining(reason) });
  const waitsWithData = (reason: string) => ({ ...waits(reason), shard: expect.any(Number) });
  const foreign = { ...waitsWithData("data of another store"), code: "other-store" };
  const unsharded = { layout: undefined, data: data(0, 1, 2) };

  it("in shard 0 of an unsharded store, even while the Kubernetes API is unavailable", () => {
    for (const lease of [unsharded, undefined]) expect(placed({ lease })).toEqual({ kind: "start", shard: 0 });
  });

  it("in the shard that the Lease's layout gives it, even if its own settings are missing or wrong", () => {
    for (const settings of [{}, { shards: 2, membersPerShard: 5 }])
      expect(placed({ settings })).toEqual({ kind: "start-empty", shard: 1, layout });
  });

  it("only after shard 0 has published a layout, if it sees the SHARDS setting first", () => {
    expect(placed({ settings: { shards: 2 }, lease: unsharded })).toEqual(waits("has not begun"));
  });

  it("in the shard recorded on its disk if the Lease is unavailable", () => {
    const membership = { shard: 1, ...layout };
    expect(placed({ membership, dataId: "own", lease: undefined })).toEqual({ kind: "start", shard: 1, layout });
    expect(placed({ membership, ordinal: 6 })).toEqual({
      ...waitsWithData("mount its own claim"),
      code: "other-member",
    });
  });

  it("in the shard whose data it has, if the record on its disk is lost or damaged", () => {
    const inputs = { dataId: "own", shardDataId: "own" };
    expect(placed(inputs)).toEqual({ kind: "start", shard: 1, layout });
    expect(placed({ ...inputs, shardDataId: "other" })).toEqual(foreign);
    expect(placed({ dataId: "own", isMembershipDamaged: true, lease: undefined })).toEqual(waits("shard.json"));
  });

  it("not on the disk of another store whose shards have another size", () => {
    const membership = { shard: 1, membersPerShard: 2, shards: 2 };
    const pod = { membership, ordinal: 2, dataId: "own" };
    expect(placed({ ...pod, shardDataId: "other" })).toEqual({
      kind: "wait",
      reason: expect.stringMatching(/with 2 members per shard, but .* says 3 members/),
      code: "other-layout",
      shard: 0,
    });
    // A new shard 0 may have begun with a wrong setting.
    for (const shardDataId of ["own", undefined])
      expect(placed({ ...pod, shardDataId })).toMatchObject({ kind: "start", shard: 1 });
  });

  it("in sharded mode at once if its shard 0 is new, since that may replace a lost one", () => {
    const inputs = { ordinal: 0, settings: { shards: 2 } };
    const none = { layout: undefined, data: undefined };
    expect(placed({ ...inputs, lease: none })).toEqual({ kind: "start", shard: 0, layout });
    expect(placed({ ...inputs, lease: undefined })).toEqual(waits("can't be read"));
  });

  it("in a new shard 0 only with valid shard settings, but in an existing store even with invalid ones", () => {
    const inputs = { ordinal: 0, settings: parseShardSettings("2", "three") };
    for (const lease of [{ layout: undefined, data: undefined }, undefined]) {
      expect(placed({ ...inputs, lease })).toEqual(waits("MEMBERS_PER_SHARD must be a number"));
      expect(placed({ ...inputs, lease, dataId: "ours" })).toEqual({ kind: "start", shard: 0 });
    }
    expect(placed({ ...inputs, lease: unsharded })).toEqual({ kind: "start", shard: 0 });
    expect(placed(inputs)).toEqual({ kind: "start", shard: 0, layout });
  });

  it("by deleting its copy of shard 0's data only if all members of shard 0 are in sync", () => {
    const withCopy = (...inSync: number[]) => placed({ dataId: "ours", lease: { layout, data: data(...inSync) } });
    expect(withCopy(0, 1, 2)).toMatchObject({ kind: "start-empty", shard: 1 });
    expect(withCopy(0, 1, 2, 3)).toEqual(waitsWithData("still counts"));
    expect(withCopy(0, 1)).toEqual(waitsWithData("keeps its copy"));
    expect(withCopy(3)).toEqual({ kind: "start", shard: 0, layout });
  });

  it("only once shard 0 has a primary, if starting would delete what may be the last copy of shard 0", () => {
    expect(placed({ dataId: "ours", isRenewed: false })).toEqual(waitsWithData("has a primary"));
    expect(placed({ isRenewed: false })).toMatchObject({ kind: "start-empty" });
  });

  it("in the shard of its StatefulSet, and never as a replica of shard 0", () => {
    const pod = { ordinal: 0, namedShard: 1 };
    const lease = { layout: perShard, data: data(0, 1, 2) };
    expect(placed({ ...pod, lease })).toEqual({ kind: "start-empty", shard: 1, layout: perShard });
    expect(placed({ ...pod, lease: unsharded })).toEqual(waits("has not begun"));
    expect(placed({ ...pod, lease: undefined })).toEqual(waits("can't be read"));
  });

  it("in no shard if it comes from manifests of the other layout, unless shard 0 needs its copy", () => {
    expect(placed({ ordinal: 0, namedShard: 1 })).toEqual(waits("belongs to none"));
    expect(placed({ lease: { layout: perShard, data: data(0, 1, 2) } })).toEqual(waits("belongs to none"));
    expect(placed({ dataId: "ours", lease: { layout: perShard, data: data(3) } })).toMatchObject({
      kind: "start",
      shard: 0,
    });
  });

  it("only if its disk holds no data of another store", () => {
    expect(placed({ dataId: "other" })).toEqual(foreign);
    expect(placed({ dataId: "ours", lease: { layout, data: undefined } })).toEqual(foreign);
  });
});

describe("the shard layout follows the settings", () => {
  const log = { mode: "sync", inSync: pods(0, 1, 2), replicas: [] } as const;
  const next = (inputs: Partial<LayoutInputs>) =>
    nextLayout({
      set: "kv",
      settings: { shards: 2 },
      layout: undefined,
      log,
      minInSync: 1,
      isReplicated: true,
      whyUnshardable: () => undefined,
      ready: new Set(),
      ...inputs,
    });

  it("without SHARDS, shrinks to the shards that the chart has pods for, and never begins or grows", () => {
    const layout = { membersPerShard: 3, shards: 2 };
    const shardsWith = (installedShards?: number) => next({ layout, settings: { installedShards } }).layout?.shards;
    expect([undefined, 1, 3].map(shardsWith)).toEqual([2, 1, 2]);
    expect(next({ settings: { installedShards: 1 } }).layout).toBeUndefined();
  });

  it("with one shard at first, and with more once all their pods are ready", () => {
    const one = { ...layout, shards: 1 };
    expect(next({})).toEqual({ layout: one });
    expect(next({ layout: one, ready: new Set(pods(3, 4)) })).toEqual({
      layout: one,
      waitsFor: "SHARDS is 2, which takes 6 replicas. Not ready yet: kv-5.",
    });
    expect(next({ layout: one, ready: new Set(pods(3, 4, 5)) })).toEqual({ layout });
    expect(next({ layout, settings: { shards: 1 } })).toEqual({ layout: one });
  });

  it.each<[string, Partial<LayoutInputs>]>([
    ["kv-2 in sync first", { log: { ...log, inSync: pods(0, 1, 4) } }],
    [
      "kv-1 must run this version",
      { log: { ...log, replicas: [{ id: "kv-1", commandsVersion: SHARDS_VERSION - 1 }] } },
    ],
    ["async", { log: { ...log, mode: "async" } }],
    ["database 3", { whyUnshardable: () => "database 3 has keys" }],
    ["MIN_IN_SYNC is 4", { minInSync: 4 }],
    ["REPLICATION_ENABLED", { isReplicated: false }],
  ])("but stays unchanged while sharding is blocked, and reports the reason: %s", (reason, inputs) => {
    expect(next(inputs)).toEqual({ layout: undefined, waitsFor: expect.stringContaining(reason) });
  });

  it("with a StatefulSet for each shard only if that is set from the start", () => {
    const settings = parseShardSettings("2", "", "true");
    const one = { ...perShard, shards: 1 };
    expect(next({ settings })).toEqual({ layout: one });
    expect(next({ layout: one, ready: new Set(pods(3, 4, 5)) }).waitsFor).toContain("kv-shard-1-0 and 2 more");
    expect(next({ settings, layout })).toEqual({ layout });
  });

  it("without waiting for pods of later shards, which themselves wait for the layout", () => {
    expect(next({ log: { ...log, replicas: [{ id: "kv-3", commandsVersion: 0 }] } }).layout).toBeDefined();
  });

  it("except if SHARDS is removed or invalid, or MEMBERS_PER_SHARD has changed", () => {
    const texts = [
      ["", ""],
      ["0", ""],
      ["two", ""],
      ["33", ""],
      ["1", "x"],
      ["2", "5"],
    ] as const;
    for (const [shards, members] of texts)
      expect(next({ layout, settings: parseShardSettings(shards, members) })).toEqual({ layout });
  });
});

it("the minimum replica count includes draining shards until the slots are balanced", () => {
  const progress = (inputs: object) =>
    ({ wanted: 2, isBalanced: false, shards: [], ...inputs }) as unknown as ReshardProgress;
  expect(neededReplicas(layout, 12, progress({}))).toBe(12);
  expect(neededReplicas(layout, 12, progress({ isBalanced: true, wanted: 4 }))).toBe(12);
  expect(neededReplicas(layout, 12, progress({ isBalanced: true }))).toBe(6);
});

it("a recreated Lease gets no minimum replica count until all slots are accounted for", () => {
  const needed = (...slots: number[]) => {
    const shards = slots.map((count, shard) => ({ shard, slots: count }));
    return neededReplicas(layout, undefined, { wanted: 2, isBalanced: false, shards } as unknown as ReshardProgress);
  };
  expect([needed(), needed(8000, 8000), needed(8000, 8000, 384)]).toEqual([undefined, undefined, 9]);
  expect(annotationsOf(layout)).not.toHaveProperty(["coracle.dev/min-replicas"]);
});

it("the shard report lists missing pods and ignored settings", () => {
  const inputs = { set: "kv", layout, isCoordinator: true, minReplicas: 6, groups: [] };
  const problemsOf = (shards: string, members: string) =>
    reportOf({ ...inputs, settings: parseShardSettings(shards, members), waitsFor: undefined, progress: undefined })
      .problems;
  const missing = expect.stringContaining("kubectl scale statefulset kv --replicas=6");
  expect(problemsOf("2", "5")).toEqual([expect.stringContaining("Set it back to 3"), missing]);
  expect(problemsOf("two", "")).toEqual([expect.stringContaining('not "two"'), missing]);
});

it("a shard problem is logged once if it persists, and not at all if it is transient", () => {
  const problems = new LastingProblems();
  const seen = [["passing", "lasting"], ["lasting"], ["passing", "lasting"], [], ["lasting"], ["lasting"]];
  expect(seen.map((now, i) => problems.update(now, i * LASTING_MS).join())).toEqual([
    ...["", "lasting", "", "", "", "lasting"],
  ]);
});

describe("the topology", () => {
  function topologyOf(first: readonly Partial<Peer>[], shard = 0) {
    const listeners: (() => void)[] = [];
    let peers: Peer[] = [];
    const show = (all: readonly Partial<Peer>[]): void => {
      peers = all.map((pod, n) => ({ id: `kv-${n}`, host: `10.0.0.${n}`, port: 5556, ready: true, ...pod }));
      for (const listener of listeners) listener();
    };
    show(first);
    const subscribe = (listener: () => void) => {
      listeners.push(listener);
      return () => undefined;
    };
    const topology = new PodTopology({
      set: "kv",
      shard,
      layout: undefined,
      pods: { peers: () => peers, subscribe },
      clientPort: 5555,
      busPort: 5557,
      hostnameOf: (id) => id,
    });
    const seeLease = (...inSync: number[]) => {
      const record = JSON.stringify({ dataId: "ours", epoch: 1, version: 1, members: pods(...inSync) });
      const annotations = { ...annotationsOf({ membersPerShard: 2, shards: 2 }), "coracle.dev/in-sync": record };
      topology.onOwnLease({ holder: "kv-0", annotations });
    };
    return { topology, show, seeLease, peerIds: () => topology.peers.peers().map(({ id }) => id) };
  }

  it("keeps a pod that now belongs to another shard as a peer until it has left the in-sync set", () => {
    const { topology, seeLease, peerIds } = topologyOf([{}, {}, {}, {}]);
    expect([topology.wanted(), peerIds()]).toEqual([undefined, pods(0, 1, 2, 3)]);
    seeLease(0, 1, 2);
    expect([topology.wanted(), peerIds()]).toEqual([2, pods(0, 1, 2)]);
    expect(topology.groups()[1]?.members.map(({ isReady }) => isReady)).toEqual([false, false]);
    seeLease(0, 1);
    expect(peerIds()).toEqual(pods(0, 1));
    topology.onOwnLease(undefined);
    expect(topology.wanted()).toBe(2);
  });

  it("has an emptied shard report the minimum replica count of shard 0's Lease, not of its own", () => {
    const { topology } = topologyOf([{}, {}], 1);
    const shards = { progress: () => ({ wanted: 1, isBalanced: true, shards: [] }) };
    const supervisor = new ShardSupervisor({ set: "kv", settings: {}, topology, election: {}, shards });
    const reported = (recorded: number) => {
      topology.onShardZeroLease(annotationsOf({ membersPerShard: 1, shards: 1 }, recorded));
      return supervisor.report().minReplicas;
    };
    expect([reported(2), reported(1)]).toEqual([2, 1]);
  });

  it("does not mistake a user's label `shard` for `coracle.dev/shard`", () => {
    const seen = (labels) => topologyOf([{ labels }]).topology.seesOtherShards;
    expect([seen({ shard: "1" }), seen({ "coracle.dev/shard": "1" })]).toEqual([false, true]);
  });

  it("takes the pod last labelled master as another shard's primary, at its announced address", () => {
    const [master, replica] = ["master", "replica"].map((role) => ({ labels: { "coracle.dev/shard": "1", role } }));
    const { topology, show, seeLease } = topologyOf([{}, {}, master, replica]);
    seeLease(0, 1);
    expect(topology.groups().map(({ primary }) => primary)).toEqual(pods(0, 2));
    const announcing = { ...master, annotations: { "coracle.dev/announce-address": "127.0.0.1:4000" } };
    for (const first of [{}, { ready: false }]) {
      show([first, {}, master, announcing]);
      expect(topology.groups()[1]).toMatchObject({
        primary: "kv-3",
        members: [{ client: { host: "10.0.0.2", port: 5555 } }, { client: { host: "127.0.0.1", port: 4000 } }],
      });
    }
  });
});

it("the sharding limits in package.json, which the coracle CLI reads, equal those in the code", () => {
  const { coracle } = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8"));
  expect(coracle.shards).toEqual(drilled.rule);
});
