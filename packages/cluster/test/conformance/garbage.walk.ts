/** The garbage collector and resource quotas. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { update, walkKind } from "./lifecycle.ts";
import { namesOf, podSpec, podsOf, replicationController, running, workload } from "./objects.ts";
import { call, gone, must, namespace, unique, useServer, waitFor } from "./server.ts";

useServer();

describe("garbage collector", () => {
  const kinds = {
    deployments: { root: "/apis/apps/v1", make: workload },
    replicationcontrollers: { root: "/api/v1", make: replicationController },
  };

  /** Creates an owner of pods, and waits until they run. */
  async function owner(plural: keyof typeof kinds, replicas: number) {
    const [space, name] = [await namespace(), unique("owner")];
    const { root, make } = kinds[plural];
    const collection = `${root}/namespaces/${space}/${plural}`;
    await must("POST", collection, make(name, replicas));
    return { space, name, path: `${collection}/${name}`, pods: await running(space, name, replicas) };
  }
  const remove = (path: string, propagationPolicy: string) => must("DELETE", path, { propagationPolicy });
  const sets = async (space: string) => (await must("GET", `/apis/apps/v1/namespaces/${space}/replicasets`)).items;
  const ownersOf = ({ metadata }: ApiObject) => metadata?.ownerReferences ?? [];

  it("Garbage Collector, delete deployment,  propagation policy background", async () => {
    const { space, name, path } = await owner("deployments", 2);
    await remove(path, "Background");
    await eventually(
      async () => [...(await sets(space)), ...(await podsOf(space, name))],
      ({ length }) => length === 0,
    );
  });
  it("Garbage Collector, delete deployment, propagation policy orphan", async () => {
    const { space, name, path, pods } = await owner("deployments", 2);
    await remove(path, "Orphan");
    await gone(path);
    const [set, ...others] = await sets(space);
    expect(others).toEqual([]);
    expect(ownersOf(set)).toEqual([]);
    expect(namesOf(await podsOf(space, name))).toEqual(namesOf(pods));
  });
  it("Garbage Collector, delete replication controller, propagation policy background", async () => {
    const { space, name, path } = await owner("replicationcontrollers", 2);
    await remove(path, "Background");
    await eventually(
      () => podsOf(space, name),
      ({ length }) => length === 0,
    );
  });
  it("Garbage Collector, delete replication controller, after owned pods", async () => {
    const { space, name, path, pods } = await owner("replicationcontrollers", 10);
    const [first] = namesOf(pods);
    const pod = `/api/v1/namespaces/${space}/pods/${first}`;
    await must("PATCH", pod, { metadata: { finalizers: ["walk.example.com/hold"] } });
    await remove(path, "Foreground");
    await eventually(
      () => podsOf(space, name),
      ({ length }) => length === 1,
    );
    expect((await must("GET", path)).metadata?.finalizers).toEqual(["foregroundDeletion"]);
    await must("PATCH", pod, { metadata: { finalizers: null } });
    await gone(path);
    expect(await podsOf(space, name)).toEqual([]);
  });
  it("Garbage Collector, delete replication controller, propagation policy orphan", async () => {
    const { space, name, path, pods } = await owner("replicationcontrollers", 10);
    await remove(path, "Orphan");
    await gone(path);
    const left = await podsOf(space, name);
    expect(namesOf(left)).toEqual(namesOf(pods));
    expect(left.flatMap(ownersOf)).toEqual([]);
  });
  it("Garbage Collector, multiple owners", async () => {
    const { space, name, path, pods } = await owner("replicationcontrollers", 10);
    const other = replicationController(unique("stays"), 0);
    const { metadata } = await must("POST", `/api/v1/namespaces/${space}/replicationcontrollers`, other);
    const second = { apiVersion: "v1", kind: "ReplicationController", name: metadata?.name, uid: metadata?.uid };
    const shared = pods.slice(0, 5);
    for (const pod of shared)
      await update(`/api/v1/namespaces/${space}/pods/${pod.metadata?.name}`, (object) => {
        object.metadata?.ownerReferences?.push(second as never);
      });
    await remove(path, "Foreground");
    await gone(path);
    const left = await podsOf(space, name);
    expect(namesOf(left)).toEqual(namesOf(shared));
    expect(left.every((pod) => pod.metadata?.deletionTimestamp === undefined)).toBe(true);
  });
  it("Garbage Collector, dependency cycle", async () => {
    const path = `/api/v1/namespaces/${await namespace()}/pods`;
    const make = (name: string) => must("POST", path, { metadata: { name }, spec: podSpec() });
    const pods = await Promise.all(["pod1", "pod2", "pod3"].map(make));
    for (const [index, { metadata }] of pods.entries()) {
      const before = pods.at(index - 1)?.metadata;
      const reference = { apiVersion: "v1", kind: "Pod", name: before?.name, uid: before?.uid };
      await must("PATCH", `${path}/${metadata?.name}`, { metadata: { ownerReferences: [reference] } });
    }
    await remove(`${path}/pod1`, "Background");
    await eventually(
      async () => (await must("GET", path)).items,
      ({ length }) => length === 0,
    );
  });
});

describe("quotas", () => {
  const root = (space: string) => `/api/v1/namespaces/${space}`;

  async function limited(hard: ApiObject, spec: ApiObject = {}, space?: string) {
    const place = space ?? (await namespace());
    const [collection, name] = [`${root(place)}/resourcequotas`, unique("q")];
    const path = `${collection}/${name}`;
    await must("POST", collection, { metadata: { name }, spec: { hard, ...spec } });
    const uses = (used: ApiObject) =>
      waitFor(path, ({ status }) =>
        Object.entries(used).every(([resource, amount]) => status?.used?.[resource] === amount),
      );
    return { space: place, path, uses };
  }

  const amounts = { cpu: "500m", memory: "252Mi" };
  const pod = (requests: ApiObject, spec: ApiObject = {}) => ({
    metadata: { name: unique("p") },
    spec: podSpec({ resources: { requests, limits: requests } }, spec),
  });

  it("ResourceQuota, object count quota, resourcequotas", async () => {
    const { path, uses } = await limited({ resourcequotas: "1", pods: "5", "count/replicasets.apps": "5" });
    await uses({ resourcequotas: "1", pods: "0", "count/replicasets.apps": "0" });
    const { spec, status } = await must("GET", path);
    expect(status.hard).toEqual(spec.hard);
  });

  it.each([
    ["configmap", "configmaps", "/api/v1", () => ({ data: { a: "b" } })],
    ["secret", "secrets", "/api/v1", () => ({ stringData: { a: "b" } })],
    ["service", "services", "/api/v1", () => ({ spec: { ports: [{ port: 80 }] } })],
    ["replicaSet", "count/replicasets.apps", "/apis/apps/v1", (name: string) => workload(name, 0)],
    ["replicationController", "replicationcontrollers", "/api/v1", (name: string) => replicationController(name, 0)],
  ])("ResourceQuota, object count quota, %s", async (_, resource, group, make) => {
    const { space, path, uses } = await limited({ [resource]: "9" });
    const before = Number((await waitFor(path, ({ status }) => status?.used !== undefined)).status.used[resource]);
    const plural = resource.replace(/^count\/|\..*$/g, "");
    const name = unique("counted");
    const collection = `${group}/namespaces/${space}/${plural}`;
    await must("POST", collection, { metadata: { name }, ...make(name) });
    await uses({ [resource]: String(before + 1) });
    await must("DELETE", `${collection}/${name}`);
    await uses({ [resource]: String(before) });
  });

  it("ResourceQuota, object count quota, pod", async () => {
    const extended = "example.com/dongle";
    const hard = {
      pods: "5",
      cpu: "1",
      memory: "500Mi",
      "requests.ephemeral-storage": "50Gi",
      [`requests.${extended}`]: "3",
    };
    const { space, uses } = await limited(hard);
    await uses({ pods: "0", cpu: "0" });
    const wanted = { ...amounts, "ephemeral-storage": "30Gi", [extended]: "2" };
    const { metadata, spec } = await must("POST", `${root(space)}/pods`, pod(wanted));
    const used = { cpu: "500m", memory: "252Mi", "requests.ephemeral-storage": "30Gi", [`requests.${extended}`]: "2" };
    await uses({ pods: "1", ...used });
    for (const more of [
      { ...wanted, cpu: "600m", [extended]: "1" },
      { ...amounts, cpu: "100m", [extended]: "2" },
    ])
      expect((await call("POST", `${root(space)}/pods`, pod({ "ephemeral-storage": "1Gi", ...more }))).status).toBe(
        403,
      );
    spec.containers[0].resources.requests = { ...wanted, memory: "100Mi" };
    const path = `${root(space)}/pods/${metadata?.name}`;
    expect((await call("PATCH", path, { spec: { containers: spec.containers } })).status).toBe(422);
    await uses({ pods: "1", ...used });
    await must("DELETE", path, { gracePeriodSeconds: 0 });
    await uses({ pods: "0", cpu: "0", memory: "0", [`requests.${extended}`]: "0" });
  });

  it.each([
    ["BestEffort", "NotBestEffort", { pods: "5" }, () => pod({}), () => pod(amounts)],
    [
      "Terminating",
      "NotTerminating",
      { pods: "5", "requests.cpu": "1", "limits.memory": "500Mi" },
      () => pod(amounts, { activeDeadlineSeconds: 3600 }),
      () => pod(amounts),
    ],
  ])("ResourceQuota, quota scope, %s and %s scope", async (scope, otherScope, hard, make, makeOther) => {
    const first = await limited(hard, { scopes: [scope] });
    const second = await limited(hard, { scopes: [otherScope] }, first.space);
    for (const [body, [counting, other]] of [
      [make(), [first, second]],
      [makeOther(), [second, first]],
    ] as const) {
      const { metadata } = await must("POST", `${root(first.space)}/pods`, body);
      await counting.uses({ pods: "1" });
      await other.uses({ pods: "0" });
      await must("DELETE", `${root(first.space)}/pods/${metadata?.name}`, { gracePeriodSeconds: 0 });
      await counting.uses({ pods: "0" });
    }
  });

  it("ResourceQuota, update and delete", async () => {
    const { path } = await limited({ cpu: "1", memory: "500Mi" });
    const updated = await update(path, ({ spec }) => {
      spec.hard = { cpu: "2", memory: "1Gi" };
    });
    expect(updated.spec.hard).toEqual({ cpu: "2", memory: "1Gi" });
    await must("DELETE", path);
    await gone(path);
  });
  it("ResourceQuota, manage lifecycle of a ResourceQuota", async () =>
    await walkKind({
      groupVersion: "v1",
      plural: "resourcequotas",
      isNamespaced: true,
      fields: () => ({ spec: { hard: { cpu: "1", memory: "500Mi" } } }),
    }));
  it("ResourceQuota, apply changes to a ResourceQuota status", async () => {
    const hard = { cpu: "500m", memory: "500Mi" };
    const { path } = await limited(hard);
    const shown = (wanted: ApiObject) =>
      waitFor(
        `${path}/status`,
        ({ status }) => status?.hard?.cpu === wanted.cpu && status.hard.memory === wanted.memory,
      );
    await shown(hard);
    const changed = await update(path, ({ status }) => Object.assign(status.hard, { cpu: "1" }), "/status");
    expect(changed.status.hard.cpu).toBe("1");
    await shown(hard);
    const more = { cpu: "1", memory: "1Gi" };
    await must("PATCH", path, { spec: { hard: more } });
    await shown(more);
    const patched = await must("PATCH", `${path}/status`, { status: { hard: { cpu: "2" } } });
    expect([patched.status.hard.cpu, patched.spec.hard]).toEqual(["2", more]);
    await shown(more);
  });
});
