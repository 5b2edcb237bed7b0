import { HELD_MIN_READY_SECONDS, HELD_PARTITION } from "@coracle/kube";
import { describe, expect, it } from "vitest";
import { planDisown } from "../src/core/field-owners.ts";
import { needsHold } from "../src/core/hold.ts";
import type { Health, MemberSet } from "../src/core/members.ts";
import { planOrdered, planReplicas, planValidators } from "../src/core/rollout.ts";
import { planScaleBack, scaleDownProblem, validatorRemovalProblem } from "../src/core/scale-down.ts";
import { planShard, shardStateOf } from "../src/core/shards.ts";

const NOW = 1_000_000;
/** `t` has begun to terminate and still counts as ready, `p` passes a guard's probe, and `f` fails one. */
const HEALTH: Record<string, Health> = {
  h: "healthy",
  u: "unready",
  s: "stopped",
  r: "restarting",
  l: "lost",
  t: "restarting",
  p: "unready",
  f: "suspect",
};

/** A letter for each member's health, small if it is outdated. Those that are down have been so since the time 100. */
function setOf(
  letters: string,
  { name = "s", spec = {}, status = {}, metadata = {}, createdAtMs = 200 } = {},
): MemberSet {
  const members = [...letters].map((letter, n) => {
    const health = HEALTH[letter.toLowerCase()];
    const isReady = /[htf]/i.test(letter);
    const downSinceMs = isReady ? Number.POSITIVE_INFINITY : 100;
    return {
      name: `${name}-${n}`,
      uid: "",
      resourceVersion: "",
      suspectedBy: [],
      isReturning: /p/i.test(letter),
      passesOwnProbe: health === "healthy",
      hasFailed: health === "stopped",
      wasNeverReady: false,
      health,
      isReady,
      isOutdated: letter in HEALTH,
      createdAtMs,
      downSinceMs,
    };
  });
  const template = { spec: { containers: [{ name: "kvstore", readinessProbe: { successThreshold: 2 } }] } };
  return {
    name,
    members,
    surplus: [],
    reports: [],
    object: { metadata, spec: { template, volumeClaimTemplates: [{}], ...partition(0), ...spec }, status } as never,
  };
}

const validators = (...all: string[]) =>
  all.map((letters, n) => setOf(letters, { name: `v-${n}`, spec: { minReadySeconds: HELD_MIN_READY_SECONDS } }));
const partition = (value: number) => ({ updateStrategy: { rollingUpdate: { partition: value } } });
const held = partition(HELD_PARTITION);

describe("a rollout", () => {
  it.each([
    ["any member is down", ["SHH", "HSH", "HHS", "HHT", "hth"], true],
    ["all are down", ["uuS", "UUU"], true],
    ["a guard reaches nobody", ["FUF", "fff"], true],
    ["a new pod is not healthy", ["hhS", "hUH", "hrH"], true],
    ["only a guard finds a pod healthy, and Kubernetes might not wait for it", ["hph", "Phh", "HPH", "uhP"], true],
    [
      "Kubernetes waits for a pod, and a hold would end kubectl rollout status",
      ["hht", "fht", "tHH", "hhP", "hhU"],
      false,
    ],
    ["all are healthy, or there is only one", ["hhH", "s"], false],
  ])("while %s, as in %j, is held: %s", (_, sets, isHeld) => {
    for (const letters of sets) expect(needsHold(setOf(letters), 200), letters).toBe(isHeld);
  });

  it("is held for its first new pod only once that has stalled, whatever was before", () => {
    const set = setOf("hhU", { spec: held });
    expect([needsHold(set, 200), needsHold(set, NOW)]).toEqual([false, true]);
  });

  it("leaves the partition to Helm, but its value in place", () => {
    const [helm, own] = ["helm", "rollout-guard"].map((manager) => ({ manager, fieldsV1: { "f:spec": {} } }));
    const plan = (...managedFields: object[]) => planDisown(setOf("HHH", { metadata: { managedFields } }));
    expect(plan(helm, own)).toMatchObject([{ patch: { metadata: { managedFields: [helm] } } }]);
    expect(plan(helm, { ...own, fieldsV1: { "f:status": {} } })).toEqual([]);
  });

  it.each([partition(1), { updateStrategy: { type: "OnDelete" } }])("with %j is left to the operator", (spec) => {
    expect(planReplicas(setOf("shh", { spec }), NOW)).toEqual([]);
  });

  it("gives an unproven template only to members that were down before it was tried", () => {
    expect(planReplicas(setOf("usU", { spec: held, createdAtMs: 50 }), NOW)).toMatchObject([{ do: "report" }]);
    expect(planReplicas(setOf("usU", { spec: held }), NOW)).toMatchObject([{ do: "delete-pod", pod: { name: "s-1" } }]);
  });

  it("deletes no pod that may have the last copy in an emptyDir", () => {
    const set = setOf("uus", { spec: { ...held, volumeClaimTemplates: [] } });
    expect(planReplicas(set, NOW)).toMatchObject([{ do: "report" }]);
    Object.assign(set.members[2], { wasNeverReady: true });
    expect(planReplicas(set, NOW)).toMatchObject([{ do: "delete-pod", pod: { name: "s-2" } }]);
  });

  it("names the member on a dead node that it waits for", () => {
    const [{ event }] = planReplicas(setOf("lhh", { spec: partition(HELD_PARTITION) }), NOW);
    expect(event?.message).toContain("waits for s-0");
  });

  it("replaces the pod at which OrderedReady is stuck", () => {
    expect(planOrdered([setOf("hs")], NOW)).toMatchObject([{ do: "delete-pod", pod: { name: "s-1" } }]);
    expect(planOrdered([setOf("hS")], NOW)).toEqual([]);
  });

  it("counts a validator that is scaled to 0 as down", () => {
    expect(planValidators(validators("", ..."hhhh"), NOW)).toMatchObject([{ do: "report" }]);
    expect(planValidators(validators("", ..."hhhhhh"), NOW)).toMatchObject([{ do: "evict-pod" }]);
  });
});

const lease = (minReplicas: string, perShard = "true") => ({
  "coracle.dev/members-per-shard": "3",
  "coracle.dev/min-replicas": minReplicas,
  "coracle.dev/statefulset-per-shard": perShard,
});

describe("a scale-down", () => {
  it.each([
    ["HHH", 1, false],
    ["SHH", 1, true],
    ["HSH", 2, true],
    ["HSH", 1, false],
    ["SHHHH", 3, false],
    ["SHH", 0, false],
    ["USS", 1, false],
    ["SFF", 1, true],
  ])("of %s to %i is refused: %s", (letters, replicas, isRefused) => {
    expect(scaleDownProblem(setOf(letters), replicas, undefined) !== undefined).toBe(isRefused);
  });

  it("waits for the slots of shards in one StatefulSet", () => {
    expect(scaleDownProblem(setOf("HHHHHH"), 3, shardStateOf(lease("6", "false"), {}))).toContain("hash slots");
    expect(scaleDownProblem(setOf("HHHHHH"), 3, shardStateOf(lease("3", "false"), {}))).toBeUndefined();
  });

  it("leaves more than two thirds of the validators, or none", () => {
    const isRefused = (count: number) =>
      validatorRemovalProblem(validators(..."HHHHH"), new Map([...Array(count).keys()].map((n) => [`v-${n}`, 1]))) !==
      undefined;
    expect([0, 3, 4].map(isRefused)).toEqual([false, true, false]);
  });

  it("that is undone names the tool that will apply it again", () => {
    const managedFields = [{ manager: "argocd-controller", fieldsV1: { "f:spec": { "f:replicas": {} } } }];
    const set = setOf("S", { metadata: { managedFields } });
    const [{ event }] = planScaleBack(set, { before: setOf("SHH"), atMs: NOW }, undefined, NOW);
    expect(event?.message).toContain('Revert the change by "argocd-controller" at its source, such as Git');
  });

  it("is undone if the hook would have refused it, or if it has stopped the store", () => {
    const plan = (before: string, after: string, agoMs: number) =>
      planScaleBack(setOf(after), { before: setOf(before), atMs: NOW - agoMs }, undefined, NOW);
    const back = [{ patch: { spec: { replicas: 3 } } }];
    expect(plan("SHH", "S", 0)).toMatchObject(back);
    expect(plan("HHH", "U", 30_000)).toMatchObject(back);
    expect([plan("HHH", "U", 5000), plan("HHH", "H", 30_000), plan("HHH", "", 30_000)]).toEqual([[], [], []]);
  });
});

describe("a shard's StatefulSet", () => {
  const shard = setOf("HHH", { name: "s-shard-1", metadata: { ownerReferences: [{}] } });
  const rolledBack = { INSTALLED_SHARDS: "1" };

  it.each([
    ["it owns slots", lease("6"), rolledBack],
    ["it is to get slots", {}, { ...rolledBack, SHARDS: "2" }],
    ["the Lease is missing", undefined, rolledBack],
    ["a new Lease does not say yet", lease(""), rolledBack],
  ])("is kept from Helm while %s", (_, annotations, settings) => {
    expect(planShard(setOf("HHH"), shard, shardStateOf(annotations, settings), NOW)).toMatchObject([
      { patch: { metadata: { annotations: { "helm.sh/resource-policy": "keep" } } } },
    ]);
  });

  it("is deleted only if the release lacks it, and all members must have seen that", () => {
    const plan = (settings: Record<string, string>, unchangedMs: number) =>
      planShard(setOf("HHH"), shard, shardStateOf(lease("3"), settings), unchangedMs);
    expect(plan(rolledBack, NOW)).toMatchObject([{ do: "delete-set" }]);
    expect(plan(rolledBack, 60_000)).toMatchObject([{ do: "report" }]);
    expect([plan({ INSTALLED_SHARDS: "2" }, NOW), plan({}, NOW)]).toEqual([[], []]);
  });

  describe("under Argo CD", () => {
    const tracked = { "argocd.argoproj.io/tracking-id": "a", "argocd.argoproj.io/sync-options": "Prune=false" };
    const kept = { "helm.sh/resource-policy": "keep" };
    const plan = (annotations: object, INSTALLED_SHARDS = "2", ownerReferences: object[] = []) => {
      const metadata = { annotations: { ...tracked, ...annotations }, ownerReferences };
      const [first, set] = [setOf("H", { metadata: { uid: "first" } }), setOf("H", { name: "s-shard-1", metadata })];
      return planShard(first, set, shardStateOf(lease("6"), { INSTALLED_SHARDS }), NOW);
    };
    const patched = (metadata: object) => [{ patch: { metadata } }];

    it("has an owner only while Git lacks it", () => {
      expect([plan({}), plan({}, "2", [{ uid: "another" }])]).toEqual([[], []]);
      expect(plan(kept, "1")).toMatchObject(patched({ ownerReferences: [{ uid: "first" }] }));
      expect(plan(kept)).toMatchObject(patched({ annotations: { "helm.sh/resource-policy": null } }));
      expect(plan({}, "2", [{ uid: "first" }])).toMatchObject(patched({ ownerReferences: null }));
    });

    it.each([{ "meta.helm.sh/release-name": "s" }, { "argocd.argoproj.io/sync-options": "" }])(
      "is still kept with %j",
      (annotations) => expect(plan(annotations)).toMatchObject(patched({ annotations: kept })),
    );
  });

  it("goes with the first one, unless its PVCs would go too", () => {
    const plan = (whenDeleted: string) => {
      const set = setOf("HHH", { name: "s-shard-1", spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted } } });
      return planShard(setOf("HHH"), set, shardStateOf(lease("3"), { INSTALLED_SHARDS: "2" }), NOW);
    };
    expect(plan("Retain")).toMatchObject([{ patch: { metadata: { ownerReferences: [{ name: "s" }] } } }]);
    expect(plan("Delete")).toEqual([]);
  });
});
