/** Deployments, ReplicaSets, ReplicationControllers and disruption budgets. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { walkKind, walkStatus } from "./lifecycle.ts";
import {
  apps,
  condition,
  core,
  isRunning,
  isTrue,
  namesOf,
  podSpec,
  podsOf,
  replicationController,
  running,
  statusCondition,
  workload,
} from "./objects.ts";
import { call, gone, hasContainers, must, namespace, unique, useServer, waitFor, watch } from "./server.ts";

useServer();

const missing = podSpec({ image: "registry.invalid/webserver:404" });
const other = podSpec({ env: [{ name: "VERSION", value: "2" }] });

/** Creates a set of pods and waits until they run. */
async function started(collection: string, object: ApiObject, replicas: number): Promise<string> {
  const name = object.metadata?.name ?? "";
  await must("POST", collection, object);
  await running(/namespaces\/([^/]+)/.exec(collection)?.[1] ?? "", name, replicas);
  return `${collection}/${name}`;
}

/** Reads, replaces and patches the scale subresource. */
async function walkScale(path: string): Promise<void> {
  const scale = await must("GET", `${path}/scale`);
  expect(scale.spec.replicas).toBe(1);
  expect((await must("PUT", `${path}/scale`, { ...scale, spec: { replicas: 2 } })).spec.replicas).toBe(2);
  expect((await must("GET", path)).spec.replicas).toBe(2);
  expect((await must("PATCH", `${path}/scale`, { spec: { replicas: 3 } })).spec.replicas).toBe(3);
  await waitFor(`${path}/scale`, ({ status }) => status.replicas === 3);
}

describe("Deployments", () => {
  const sets = async (space: string): Promise<readonly ApiObject[]> =>
    (await must("GET", apps(space, "replicasets"))).items;
  const complete = (path: string) =>
    waitFor(
      path,
      ({ status, spec, metadata }) =>
        status?.observedGeneration === metadata?.generation &&
        status.updatedReplicas === spec.replicas &&
        status.replicas === spec.replicas &&
        status.availableReplicas === spec.replicas,
      60_000,
    );
  const change = (path: string, pod: ApiObject) => must("PATCH", path, { spec: { template: { spec: pod } } });

  /** A ReplicaSet from before the Deployment, which must adopt it. */
  async function before(space: string, name: string, metadata: ApiObject = {}) {
    const set = workload(name, 1);
    const path = apps(space, "replicasets");
    await started(path, { ...set, metadata: { ...set.metadata, ...metadata } }, 1);
  }

  it("Deployment, completes the scaling of a Deployment subresource", async () => {
    const space = await namespace();
    await walkScale(await started(apps(space, "deployments"), workload(unique("d"), 1), 1));
  });
  it("Deployment Recreate", async () => {
    const [space, name] = [await namespace(), unique("d")];
    const spec = { strategy: { type: "Recreate" } };
    const path = await started(apps(space, "deployments"), workload(name, 2, spec), 2);
    const following = await watch(core(space, "pods"));
    await following.next("ADDED");
    await following.next("ADDED");
    await change(path, other);
    await complete(path);
    await eventually(
      async () => following.events,
      (events) => events.filter(({ type }) => type === "ADDED").length === 2,
    );
    const order = following.events.map(({ type }) => type).filter((type) => type !== "MODIFIED");
    expect(order).toEqual(["DELETED", "DELETED", "ADDED", "ADDED"]);
    following.stop();
  });
  it("Deployment RollingUpdate", async () => {
    const [space, name] = [await namespace(), unique("d")];
    const annotations = { "deployment.kubernetes.io/revision": "3546343826724305832" };
    await before(space, name, { annotations });
    const path = apps(space, "deployments");
    await must("POST", path, workload(name, 1, {}, other));
    const { metadata } = await complete(`${path}/${name}`);
    expect(metadata?.annotations).toMatchObject({ "deployment.kubernetes.io/revision": "3546343826724305833" });
    expect((await sets(space)).map(({ spec }) => spec.replicas).sort()).toEqual([0, 1]);
  });
  it("Deployment RevisionHistoryLimit", async () => {
    const [space, name] = [await namespace(), unique("d")];
    await before(space, name);
    await must("POST", apps(space, "deployments"), workload(name, 1, { revisionHistoryLimit: 0 }, other));
    await complete(`${apps(space, "deployments")}/${name}`);
    await eventually(
      () => sets(space),
      ({ length }) => length === 1,
    );
  });
  it("Deployment Proportional Scaling", async () => {
    const [space, name] = [await namespace(), unique("d")];
    const spec = { strategy: { rollingUpdate: { maxSurge: 3, maxUnavailable: 2 } } };
    const path = await started(apps(space, "deployments"), workload(name, 10, spec), 10);
    await complete(path);
    const sizes = async () => (await sets(space)).map((set) => set.spec.replicas as number).sort((a, b) => b - a);
    await change(path, missing);
    await eventually(sizes, (found) => found.join() === "8,5");
    await must("PATCH", path, { spec: { replicas: 30 } });
    await eventually(sizes, (found) => found.join() === "20,13");
  });
  it("Deployment Rollover", async () => {
    const [space, name] = [await namespace(), unique("d")];
    await before(space, name);
    const path = apps(space, "deployments");
    await must(
      "POST",
      path,
      workload(name, 1, { strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } }, missing),
    );
    await eventually(
      () => sets(space),
      ({ length }) => length === 2,
    );
    await change(`${path}/${name}`, other);
    await complete(`${path}/${name}`);
    expect((await sets(space)).map(({ status }) => status.replicas).sort()).toEqual([0, 0, 1]);
  });
  it("Deployment, completes the lifecycle of a Deployment", async () => {
    await walkKind({
      groupVersion: "apps/v1",
      plural: "deployments",
      isNamespaced: true,
      fields: (name) => ({ spec: workload(name, 1).spec }),
      status: { readyReplicas: 0 },
      subresources: ["scale"],
    });
  });
  it("Deployment, status sub-resource", async () => {
    const space = await namespace();
    await walkStatus(await started(apps(space, "deployments"), workload(unique("d"), 1), 1), statusCondition);
  });
});

describe.each([
  ["ReplicaSet", "replicasets", apps, workload],
  ["Replication Controller", "replicationcontrollers", core, replicationController],
] as const)("%s", (_, plural, root, make) => {
  const create = async (replicas: number, pod?: ApiObject) => {
    const [space, name] = [await namespace(), unique("s")];
    return { space, name, path: await started(root(space, plural), make(name, replicas, {}, pod), replicas) };
  };
  const release = async (space: string, name: string) => {
    const [pod] = await podsOf(space, name);
    const path = `${core(space, "pods")}/${pod?.metadata?.name}`;
    await must("PATCH", path, { metadata: { labels: { app: "released" } } });
    await waitFor(path, ({ metadata }) => metadata?.ownerReferences === undefined);
    await running(space, name, 1);
  };

  it("adopt matching pods", async () => {
    const [space, name] = [await namespace(), unique("s")];
    await must("POST", core(space, "pods"), { metadata: { name, labels: { app: name } }, spec: podSpec() });
    await must("POST", root(space, plural), make(name, 1));
    const adopted = await eventually(
      () => podsOf(space, name),
      ([pod]) => pod?.metadata?.ownerReferences?.[0]?.name === name,
    );
    expect(namesOf(adopted)).toEqual([name]);
  });
  it("release pods", async () => {
    const { space, name } = await create(1);
    await release(space, name);
  });
  it("scale", async () => {
    const { path } = await create(1);
    await walkScale(path);
  });
  it.skipIf(!hasContainers)("run basic image", async () => {
    const pod = podSpec({ image: "registry.k8s.io/e2e-test-images/agnhost:2.53", args: ["serve-hostname"] });
    const { space, name } = await create(2, pod);
    for (const { metadata } of await podsOf(space, name)) {
      const path = `${core(space, "pods")}/${metadata?.name}:9376/proxy/`;
      await eventually(
        () => call("GET", path),
        ({ text }) => text === metadata?.name,
      );
    }
  });
  it("status sub-resource", async () => {
    const { path } = await create(1);
    await walkStatus(path, statusCondition);
  });
  it("created, replaced, patched, listed and deleted as a collection", async () =>
    await walkKind({
      groupVersion: plural === "replicasets" ? "apps/v1" : "v1",
      plural,
      isNamespaced: true,
      fields: (name) => ({ spec: make(name, 1).spec }),
      subresources: ["scale", "status"],
    }));
  it("check for issues like exceeding allocated quota", async () => {
    const [space, name] = [await namespace(), unique("s")];
    const quota = `${core(space, "resourcequotas")}/two`;
    await must("POST", core(space, "resourcequotas"), { metadata: { name: "two" }, spec: { hard: { pods: "2" } } });
    await waitFor(quota, ({ status }) => status?.used?.pods === "0");
    const path = `${root(space, plural)}/${name}`;
    await must("POST", root(space, plural), make(name, 3));
    const failed = await waitFor(path, (set) => isTrue(set, "ReplicaFailure"));
    expect(condition(failed, "ReplicaFailure")?.reason).toBe("FailedCreate");
    await must("PATCH", path, { spec: { replicas: 2 } });
    await waitFor(path, (set) => condition(set, "ReplicaFailure") === undefined);
  });
});

describe("PodDisruptionBudgets", () => {
  const budget = (name: string, minAvailable: number | string = 1) => ({
    metadata: { name },
    spec: { minAvailable, selector: { matchLabels: { app: name } } },
  });
  const budgets = (space: string) => `/apis/policy/v1/namespaces/${space}/poddisruptionbudgets`;
  const guarded = async (replicas: number, minAvailable: number) => {
    const [space, name] = [await namespace(), unique("b")];
    const path = `${budgets(space)}/${name}`;
    await must("POST", budgets(space), budget(name, minAvailable));
    await started(apps(space, "replicasets"), workload(name, replicas), replicas);
    await waitFor(path, ({ status }) => status?.currentHealthy === replicas);
    return { space, name, path };
  };

  it.each([
    "PodDisruptionBudget: create, update, patch, and delete object",
    "PodDisruptionBudget: list and delete collection",
  ])(
    "%s",
    async () =>
      await walkKind({
        groupVersion: "policy/v1",
        plural: "poddisruptionbudgets",
        isNamespaced: true,
        fields: (name) => ({ spec: budget(name).spec }),
      }),
  );
  it("PodDisruptionBudget: Status updates", async () => {
    const { path } = await guarded(3, 1);
    expect((await must("GET", path)).status).toMatchObject({
      disruptionsAllowed: 2,
      desiredHealthy: 1,
      expectedPods: 3,
    });
  });
  it("PodDisruptionBudget: update and patch status", async () => {
    const { path } = await guarded(1, 1);
    const disruptedPods = { "some-pod": new Date().toISOString().replace(/\.\d+/, "") };
    await walkStatus(path, { disruptedPods });
  });
  it("PodDisruptionBudget: block an eviction until the PDB is updated to allow it", async () => {
    const { space, name, path } = await guarded(2, 2);
    const [pod] = await podsOf(space, name);
    const victim = `${core(space, "pods")}/${pod?.metadata?.name}`;
    const evict = () =>
      call("POST", `${victim}/eviction`, {
        apiVersion: "policy/v1",
        kind: "Eviction",
        metadata: { name: pod?.metadata?.name, namespace: space },
      });
    expect((await evict()).status).toBe(429);
    expect(isRunning(await must("GET", victim))).toBe(true);
    await must("PATCH", path, { spec: { minAvailable: 1 } });
    await eventually(
      async () => (await evict()).status,
      (status) => status === 201,
    );
    await gone(victim);
  });
});
