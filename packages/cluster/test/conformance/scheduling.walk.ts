/** The scheduler, priorities and limit ranges. */
import { eventually } from "@coracle/testing";
import { afterAll, describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { update, walkKind } from "./lifecycle.ts";
import { condition, core, isRunning, isTrue, podSpec, podsOf, running, workload } from "./objects.ts";
import { call, gone, must, namespace, unique, useServer, waitFor, watch } from "./server.ts";

useServer();

const nodes = async (): Promise<readonly ApiObject[]> =>
  ((await must("GET", "/api/v1/nodes")).items as ApiObject[]).filter(({ spec }) => !spec.taints?.length);
const create = async (space: string, spec: ApiObject, name = unique("p"), metadata: ApiObject = {}) => {
  await must("POST", core(space, "pods"), { metadata: { name, ...metadata }, spec });
  return `${core(space, "pods")}/${name}`;
};
const runs = (path: string) => waitFor(path, isRunning);
const waits = async (path: string) => {
  const pod = await waitFor(path, (each) => condition(each, "PodScheduled")?.status === "False");
  expect(condition(pod, "PodScheduled")?.reason).toBe("Unschedulable");
};

it("Conformance tests minimum number of nodes.", async () => expect((await nodes()).length).toBeGreaterThanOrEqual(2));

describe("predicates", () => {
  it("Scheduler, resource limits", async () => {
    const space = await namespace();
    const capacity = Math.max(...(await nodes()).map(({ status }) => Number.parseFloat(status.allocatable.cpu)));
    await waits(await create(space, podSpec({ resources: { requests: { cpu: String(capacity + 1) } } })));
  });
  it("Scheduler, node selector matching", async () => {
    const [node] = await nodes();
    const [label, path] = [unique("label"), `/api/v1/nodes/${node?.metadata?.name}`];
    await must("PATCH", path, { metadata: { labels: { [label]: "42" } } });
    const pod = await runs(await create(await namespace(), podSpec({}, { nodeSelector: { [label]: "42" } })));
    expect(pod.spec.nodeName).toBe(node?.metadata?.name);
    await must("PATCH", path, { metadata: { labels: { [label]: null } } });
  });
  it("Scheduler, node selector not matching", async () =>
    await waits(await create(await namespace(), podSpec({}, { nodeSelector: { label: "nonempty" } }))));

  const port = (node: string | undefined, hostIP: string | undefined, protocol = "TCP") =>
    podSpec(
      { ports: [{ containerPort: 80, hostPort: 54321, protocol, ...(hostIP && { hostIP }) }] },
      { nodeSelector: { "kubernetes.io/hostname": node } },
    );
  it("Scheduling, HostPort and Protocol match, HostIPs different but one is default HostIP (0.0.0.0)", async () => {
    const [space, [node]] = [await namespace(), await nodes()];
    const first = await create(space, port(node?.metadata?.name, undefined));
    await runs(first);
    await waits(await create(space, port(node?.metadata?.name, "127.0.0.1")));
    await must("DELETE", `/api/v1/namespaces/${space}`);
    await gone(first);
  });
  it("Scheduling, HostPort matching and HostIP and Protocol not-matching", async () => {
    const [space, [node]] = [await namespace(), await nodes()];
    const name = node?.metadata?.name;
    const address = node?.status.addresses[0].address;
    for (const spec of [port(name, "127.0.0.1"), port(name, address), port(name, address, "UDP")])
      await runs(await create(space, spec));
    await must("DELETE", `/api/v1/namespaces/${space}`);
  });
});

describe("preemption", () => {
  const resource = "example.com/walk";
  const levels: Record<string, string> = {};
  it("offers a resource, and has priorities", async () => {
    for (const { metadata } of await nodes())
      await must("PATCH", `/api/v1/nodes/${metadata?.name}/status`, { status: { capacity: { [resource]: "5" } } });
    await eventually(nodes, (all) => all.every(({ status }) => status.allocatable[resource] === "5"));
    for (const [name, value] of Object.entries({ low: 1, medium: 100, high: 1000 })) {
      levels[name] = unique(name);
      await must("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", { metadata: { name: levels[name] }, value });
    }
  });
  afterAll(async () => {
    for (const name of Object.values(levels))
      await must("DELETE", `/apis/scheduling.k8s.io/v1/priorityclasses/${name}`);
  });
  const using = (amount: number, priorityClassName: string | undefined, spec: ApiObject = {}) =>
    podSpec({ resources: { limits: { [resource]: String(amount) } } }, { priorityClassName, ...spec });

  /** Fills the first node with a pod of low priority and all others with pods of medium priority. */
  async function fill(space: string) {
    const paths: string[] = [];
    for (const [index, { metadata }] of (await nodes()).entries()) {
      const nodeSelector = { "kubernetes.io/hostname": metadata?.name };
      paths.push(await create(space, using(4, index === 0 ? levels.low : levels.medium, { nodeSelector })));
    }
    await Promise.all(paths.map(runs));
    return paths;
  }

  it("Scheduler, Basic Preemption", async () => {
    const space = await namespace();
    const [victim = "", ...others] = await fill(space);
    await runs(await create(space, using(4, levels.high)));
    await gone(victim);
    for (const path of others) expect(isRunning(await must("GET", path))).toBe(true);
    await must("DELETE", `/api/v1/namespaces/${space}`);
    await gone(`/api/v1/namespaces/${space}`);
  });
  it("Scheduler, Preemption for critical pod", async () => {
    const space = await namespace();
    const [victim = ""] = await fill(space);
    const critical = await create("kube-system", using(4, "system-cluster-critical"));
    await runs(critical);
    await gone(victim);
    await must("DELETE", critical);
    await must("DELETE", `/api/v1/namespaces/${space}`);
    await gone(`/api/v1/namespaces/${space}`);
  });
  it("Verify the DisruptionTarget condition is added to the preempted pod", async () => {
    const space = await namespace();
    const [node] = await nodes();
    const nodeSelector = { "kubernetes.io/hostname": node?.metadata?.name };
    const finalizers = ["walk.example.com/finalizer"];
    const victim = await create(space, using(5, levels.low, { nodeSelector }), "victim", { finalizers });
    await runs(victim);
    await create(space, using(5, levels.high, { nodeSelector }), "preemptor");
    const preempted = await waitFor(victim, (pod) => isTrue(pod, "DisruptionTarget"));
    expect(condition(preempted, "DisruptionTarget")?.reason).toBe("PreemptionByScheduler");
    await must("PATCH", victim, { metadata: { finalizers: null } });
    await gone(victim);
    await must("DELETE", `/api/v1/namespaces/${space}`);
    await gone(`/api/v1/namespaces/${space}`);
  });
  it("Pod preemption verification", async () => {
    const space = await namespace();
    const [node] = await nodes();
    const nodeSelector = { "kubernetes.io/hostname": node?.metadata?.name };
    const sets = `/apis/apps/v1/namespaces/${space}/replicasets`;
    const set = async (name: string, replicas: number, amount: number, level: string | undefined) => {
      await must("POST", sets, workload(name, replicas, {}, using(amount, level, { nodeSelector })));
    };
    await set("first", 2, 1, levels.low);
    await running(space, "first", 2);
    await set("second", 1, 2, levels.medium);
    await running(space, "second", 1);
    await set("third", 1, 3, levels.high);
    await running(space, "third", 1);
    const left = await eventually(
      () => podsOf(space, "first"),
      (pods) => pods.filter(isRunning).length < 2,
    );
    expect(left).toHaveLength(2);
    await must("DELETE", `/api/v1/namespaces/${space}`);
    await gone(`/api/v1/namespaces/${space}`);
  });
  it("Scheduler, Verify PriorityClass endpoints", async () => {
    await walkKind({
      groupVersion: "scheduling.k8s.io/v1",
      plural: "priorityclasses",
      fields: () => ({ value: 10, description: "of the walk" }),
    });
    const path = `/apis/scheduling.k8s.io/v1/priorityclasses/${levels.low}`;
    expect((await must("PATCH", path, { description: "new" })).description).toBe("new");
    expect((await call("PATCH", path, { value: 5 })).status).toBe(422);
  });
});

describe("limit ranges", () => {
  const limits = {
    limits: [
      {
        type: "Container",
        min: { cpu: "50m", memory: "100Mi" },
        max: { cpu: "500m", memory: "500Mi" },
        defaultRequest: { cpu: "100m", memory: "200Mi" },
        default: { cpu: "300m", memory: "400Mi" },
      },
    ],
  };
  it("LimitRange, resources", async () => {
    const space = await namespace();
    const path = core(space, "limitranges");
    const following = await watch(path);
    await must("POST", path, { metadata: { name: "limits" }, spec: limits });
    await following.next("ADDED");
    following.stop();
    const resources = async (of: ApiObject) => {
      const pod = await must("GET", await create(space, podSpec({ resources: of })));
      return pod.spec.containers[0].resources;
    };
    expect(await resources({})).toEqual({
      requests: limits.limits[0]?.defaultRequest,
      limits: limits.limits[0]?.default,
    });
    expect(await resources({ requests: { cpu: "100m" }, limits: { cpu: "300m" } })).toEqual({
      requests: { cpu: "100m", memory: "200Mi" },
      limits: { cpu: "300m", memory: "400Mi" },
    });
    for (const cpu of ["10m", "600m"]) {
      const spec = podSpec({ resources: { requests: { cpu }, limits: { cpu } } });
      expect((await call("POST", core(space, "pods"), { metadata: { name: unique("p") }, spec })).status).toBe(403);
    }
    await update(`${path}/limits`, ({ spec }) => Object.assign(spec.limits[0].min, { cpu: "9m" }));
    await eventually(
      () =>
        call("POST", core(space, "pods"), {
          metadata: { name: unique("p") },
          spec: podSpec({ resources: { requests: { cpu: "10m" } } }),
        }),
      ({ status }) => status === 201,
    );
    await must("DELETE", `${path}/limits`);
    await gone(`${path}/limits`);
  });
  it("LimitRange, list, patch and delete a LimitRange by collection", async () =>
    await walkKind({
      groupVersion: "v1",
      plural: "limitranges",
      isNamespaced: true,
      fields: () => ({ spec: limits }),
    }));
});
