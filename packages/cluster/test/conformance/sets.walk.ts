/** StatefulSets, DaemonSets and their revisions. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { update, walkKind, walkStatus } from "./lifecycle.ts";
import { apps, isRunning, namesOf, podSpec, podsOf, running, statusCondition, workload } from "./objects.ts";
import { call, gone, hasContainers, must, namespace, unique, useServer, waitFor, watch } from "./server.ts";

useServer();

const podPath = (space: string, name: string) => `/api/v1/namespaces/${space}/pods/${name}`;
const versionOf = ({ spec }: ApiObject): string => spec.containers[0].env?.[0]?.value ?? "1";
const version = (value: string, spec: ApiObject = {}) => podSpec({ env: [{ name: "VERSION", value }] }, spec);
const change = (path: string, pod: ApiObject) => must("PATCH", path, { spec: { template: { spec: pod } } });

describe("StatefulSets", () => {
  const gate = "walk.example.com/healthy";
  const gated = podSpec({}, { readinessGates: [{ conditionType: gate }] });

  /** Says whether a pod with the readiness gate is healthy. */
  const setHealth = (space: string, name: string, isHealthy: boolean) =>
    must(
      "PATCH",
      `${podPath(space, name)}/status`,
      { status: { conditions: [{ type: gate, status: isHealthy ? "True" : "False" }] } },
      { headers: { "content-type": "application/strategic-merge-patch+json" } },
    );

  async function create(replicas: number, spec: ApiObject = {}, pod = version("1")) {
    const [space, name] = [await namespace(), unique("set")];
    await must("POST", apps(space, "statefulsets"), workload(name, replicas, { serviceName: name, ...spec }, pod));
    return { space, name, path: `${apps(space, "statefulsets")}/${name}` };
  }
  const versions = async (space: string, name: string) =>
    [...(await podsOf(space, name))]
      .sort((a, b) => (a.metadata?.name ?? "").localeCompare(b.metadata?.name ?? ""))
      .map(versionOf)
      .join("");
  const revisions = async (path: string) => {
    const { status } = await must("GET", path);
    return [status.currentRevision, status.updateRevision];
  };

  it("StatefulSet, Scaling", async () => {
    const { space, name, path } = await create(3, {}, gated);
    const following = await watch(`/api/v1/namespaces/${space}/pods`);
    for (const index of [0, 1, 2]) {
      const pod = `${name}-${index}`;
      await eventually(
        () => call("GET", podPath(space, pod)),
        ({ body }) => isRunning(body),
      );
      expect(await podsOf(space, name)).toHaveLength(index + 1);
      await setHealth(space, pod, true);
    }
    await waitFor(path, ({ status }) => status.readyReplicas === 3);
    for (const index of [0, 1, 2]) await setHealth(space, `${name}-${index}`, false);
    await waitFor(path, ({ status }) => !status.readyReplicas);
    await must("PATCH", path, { spec: { replicas: 0 } });
    await waitFor(path, ({ status, metadata }) => status.observedGeneration === metadata?.generation);
    expect(await podsOf(space, name)).toHaveLength(3);
    // Then the last pod is the only unhealthy one, which may go first.
    for (const index of [0, 1]) await setHealth(space, `${name}-${index}`, true);
    await eventually(
      () => podsOf(space, name),
      ({ length }) => length === 0,
    );
    const order = (type: string) =>
      following.events.filter((event) => event.type === type).map(({ object }) => object.metadata?.name);
    const names = [0, 1, 2].map((index) => `${name}-${index}`);
    await eventually(
      async () => order("DELETED").length,
      (length) => length === 3,
    );
    expect(order("ADDED")).toEqual(names);
    expect(order("DELETED")).toEqual([...names].reverse());
    following.stop();
  });
  it("StatefulSet, Burst Scaling", async () => {
    const { space, name, path } = await create(2, { podManagementPolicy: "Parallel" }, gated);
    await running(space, name, 2);
    await must("PATCH", path, { spec: { replicas: 4 } });
    await running(space, name, 4);
    expect((await must("GET", path)).status.readyReplicas ?? 0).toBe(0);
    await must("PATCH", path, { spec: { replicas: 0 } });
    await eventually(
      () => podsOf(space, name),
      ({ length }) => length === 0,
    );
  });
  it.skipIf(!hasContainers)("StatefulSet, Recreate Failed Pod", async () => {
    const [space, name] = [await namespace(), unique("set")];
    const ports = [{ containerPort: 21017, hostPort: 21017 }];
    const [node] = (await must("GET", "/api/v1/nodes")).items;
    const pod = podSpec({ ports }, { nodeName: node.metadata.name });
    const pods = `/api/v1/namespaces/${space}/pods`;
    await must("POST", pods, { metadata: { name: "blocker" }, spec: pod });
    await waitFor(`${pods}/blocker`, isRunning);
    await must("POST", apps(space, "statefulsets"), workload(name, 1, { serviceName: name }, pod));
    const path = podPath(space, `${name}-0`);
    const uids = new Set<string>();
    const recreated = async () => {
      const { status, body } = await call("GET", path);
      if (status === 200) uids.add(body.metadata?.uid ?? "");
      return uids.size;
    };
    await eventually(recreated, (size) => size > 1, 60_000);
    await must("DELETE", `${pods}/blocker`);
    await eventually(
      () => call("GET", path),
      ({ body }) => isRunning(body),
      60_000,
    );
  });
  it("StatefulSet resource Replica scaling", async () => {
    const { space, name, path } = await create(1);
    const scale = await must("GET", `${path}/scale`);
    expect(scale.spec.replicas).toBe(1);
    await must("PUT", `${path}/scale`, { ...scale, spec: { replicas: 2 } });
    await running(space, name, 2);
    expect((await must("PATCH", `${path}/scale`, { spec: { replicas: 4 } })).spec.replicas).toBe(4);
  });
  it("StatefulSet, list, patch and delete a collection of StatefulSets", async () => {
    await walkKind({
      groupVersion: "apps/v1",
      plural: "statefulsets",
      isNamespaced: true,
      fields: (name) => ({ spec: workload(name, 1, { serviceName: name }).spec }),
      subresources: ["scale", "status"],
    });
  });
  it("StatefulSet, Rolling Update with Partition", async () => {
    const { space, name, path } = await create(3, { updateStrategy: { rollingUpdate: { partition: 3 } } });
    await running(space, name, 3);
    await waitFor(path, ({ status }) => status.readyReplicas === 3);
    await change(path, version("2"));
    await eventually(
      () => revisions(path),
      ([current, updated]) => current !== updated,
    );
    expect(await versions(space, name)).toBe("111");
    const setPartition = (partition: number) =>
      must("PATCH", path, { spec: { updateStrategy: { rollingUpdate: { partition } } } });
    await setPartition(2);
    await eventually(
      () => versions(space, name),
      (found) => found === "112",
    );
    for (const index of [0, 2]) await must("DELETE", podPath(space, `${name}-${index}`));
    await running(space, name, 3);
    expect(await versions(space, name)).toBe("112");
    for (const [partition, wanted] of [
      [1, "122"],
      [0, "222"],
    ] as const) {
      await setPartition(partition);
      await eventually(
        () => versions(space, name),
        (found) => found === wanted,
      );
    }
    await eventually(
      () => revisions(path),
      ([current, updated]) => current === updated,
    );
  });
  it("StatefulSet, Rolling Update", async () => {
    const { space, name, path } = await create(3);
    await running(space, name, 3);
    const [first] = await eventually(
      () => revisions(path),
      ([current, updated]) => current !== undefined && current === updated,
    );
    const following = await watch(`/api/v1/namespaces/${space}/pods`);
    const rollTo = async (value: string) => {
      await change(path, version(value));
      await eventually(
        () => versions(space, name),
        (found) => found === value.repeat(3),
        60_000,
      );
      return await eventually(
        () => revisions(path),
        ([current, updated]) => current === updated && current !== undefined,
      );
    };
    expect((await rollTo("2"))[0]).not.toBe(first);
    const deleted = following.events
      .filter(({ type }) => type === "DELETED")
      .map(({ object }) => object.metadata?.name);
    expect(deleted).toEqual([2, 1, 0].map((index) => `${name}-${index}`));
    following.stop();
    expect((await rollTo("1"))[0]).toBe(first);
  });
  it("StatefulSet, status sub-resource", async () => {
    const { space, name, path } = await create(1);
    await running(space, name, 1);
    await walkStatus(path, statusCondition);
  });
});

describe("DaemonSets", () => {
  const nodes = async () =>
    ((await must("GET", "/api/v1/nodes")).items as ApiObject[]).filter((node) => !node.spec.taints?.length);
  const create = async (pod = version("1")) => {
    const [space, name] = [await namespace(), unique("daemon")];
    await must("POST", apps(space, "daemonsets"), workload(name, undefined, {}, pod));
    return { space, name, path: `${apps(space, "daemonsets")}/${name}` };
  };
  const everywhere = async (space: string, name: string) => {
    const wanted = namesOf(await nodes());
    const pods = await running(space, name, wanted.length);
    expect(pods.map(({ spec }) => spec.nodeName).sort()).toEqual(wanted);
    return pods;
  };

  it("DaemonSet-Creation", async () => {
    const { space, name } = await create();
    const [{ metadata } = {}] = await everywhere(space, name);
    await must("DELETE", podPath(space, metadata?.name ?? ""));
    await eventually(
      () => podsOf(space, name),
      (pods) => !namesOf(pods).includes(metadata?.name ?? ""),
    );
    await everywhere(space, name);
  });
  it("DaemonSet-FailedPodCreation", async () => {
    const { space, name } = await create();
    const [{ metadata } = {}] = await everywhere(space, name);
    const path = podPath(space, metadata?.name ?? "");
    await must("PATCH", `${path}/status`, { status: { phase: "Failed" } });
    await gone(path);
    await everywhere(space, name);
  });
  it("DaemonSet-NodeSelection", async () => {
    const color = unique("color");
    const { space, name, path } = await create(version("1", { nodeSelector: { color } }));
    await waitFor(path, ({ status }) => status?.observedGeneration === 1);
    expect(await podsOf(space, name)).toEqual([]);
    const [node] = await nodes();
    const labelled = `/api/v1/nodes/${node?.metadata?.name}`;
    const label = (value: string | null) => must("PATCH", labelled, { metadata: { labels: { color: value } } });
    await label(color);
    await running(space, name, 1);
    await label("green");
    await eventually(
      () => podsOf(space, name),
      ({ length }) => length === 0,
    );
    await must("PATCH", path, {
      spec: { updateStrategy: { type: "RollingUpdate" }, template: { spec: { nodeSelector: { color: "green" } } } },
    });
    await running(space, name, 1);
    await label(null);
  });
  it("DaemonSet-RollingUpdate", async () => {
    const { space, name, path } = await create();
    await everywhere(space, name);
    await change(path, version("2"));
    await eventually(
      () => podsOf(space, name),
      (pods) => pods.length > 0 && pods.every((pod) => versionOf(pod) === "2"),
    );
    await everywhere(space, name);
  });
  it("DaemonSet-Rollback", async () => {
    const { space, name, path } = await create();
    const before = await everywhere(space, name);
    await change(path, podSpec({ image: "registry.invalid/foo:404" }));
    const mixed = await eventually(
      () => podsOf(space, name),
      (pods) => pods.length === before.length && pods.some((pod) => pod.spec.containers[0].image.includes("404")),
    );
    const kept = mixed
      .filter((pod) => !pod.spec.containers[0].image.includes("404"))
      .map(({ metadata }) => metadata?.uid);
    expect(kept).toHaveLength(before.length - 1);
    await change(path, version("1"));
    const after = await everywhere(space, name);
    expect(after.map(({ metadata }) => metadata?.uid)).toEqual(expect.arrayContaining(kept));
    expect(after.flatMap(({ status }) => status.containerStatuses.map((each: ApiObject) => each.restartCount))).toEqual(
      after.map(() => 0),
    );
  });
  it("DaemonSet, list and delete a collection of DaemonSets", async () => {
    await walkKind({
      groupVersion: "apps/v1",
      plural: "daemonsets",
      isNamespaced: true,
      fields: (name) => ({ spec: workload(name, undefined).spec }),
      subresources: ["status"],
    });
  });
  it("DaemonSet, status sub-resource", async () => {
    const { space, name, path } = await create();
    await everywhere(space, name);
    await walkStatus(path, statusCondition);
  });

  it("ControllerRevision, resource lifecycle", async () => {
    const { space, name, path } = await create();
    await everywhere(space, name);
    const collection = apps(space, "controllerrevisions");
    const list = async (): Promise<readonly ApiObject[]> =>
      (await must("GET", `${collection}?labelSelector=app%3D${name}`)).items;
    const [first] = await eventually(list, ({ length }) => length === 1);
    const initial = `${collection}/${first?.metadata?.name}`;
    const patched = await must("PATCH", initial, { metadata: { labels: { patched: "yes" } } });
    expect(patched.metadata?.labels).toMatchObject({ patched: "yes" });
    const { ownerReferences, labels } = patched.metadata ?? {};
    const second = { metadata: { name: unique("revision"), labels, ownerReferences }, data: first?.data, revision: 2 };
    await must("POST", collection, second);
    expect(await list()).toHaveLength(2);
    await must("DELETE", initial);
    await eventually(list, ({ length }) => length === 1);
    const updated = await update(`${collection}/${second.metadata.name}`, ({ metadata }) => {
      Object.assign(metadata?.labels ?? {}, { updated: "yes" });
    });
    expect(updated.metadata?.labels).toMatchObject({ updated: "yes" });
    await change(path, version("2"));
    await eventually(list, ({ length }) => length === 2);
    await everywhere(space, name);
    await must("DELETE", `${collection}?labelSelector=updated%3Dyes`);
    const [last] = await eventually(list, ({ length }) => length === 1);
    expect(last?.revision).toBe(3);
  });
});
