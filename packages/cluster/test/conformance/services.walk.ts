/** Services and their endpoints, the proxies, and what the API says about pods. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { update, walkStatus } from "./lifecycle.ts";
import { core, isRunning, podSpec } from "./objects.ts";
import { call, gone, hasContainers, must, namespace, unique, useServer, waitFor, watch } from "./server.ts";

useServer();

const agnhost = (...args: string[]) => ({ image: "registry.k8s.io/e2e-test-images/agnhost:2.53", args });

describe("Services", () => {
  const create = async (spec: ApiObject) => {
    const [space, name] = [await namespace(), "walked"];
    await must("POST", core(space, "services"), { metadata: { name }, spec });
    return { space, name, path: `${core(space, "services")}/${name}` };
  };
  const endpoints = (space: string, name: string) => call("GET", `${core(space, "endpoints")}/${name}`);
  const slices = async (space: string, name: string): Promise<readonly ApiObject[]> =>
    (
      await must(
        "GET",
        `/apis/discovery.k8s.io/v1/namespaces/${space}/endpointslices?labelSelector=kubernetes.io%2Fservice-name%3D${name}`,
      )
    ).items;
  const places = ({ body }: { readonly body: ApiObject }): string =>
    (body.subsets ?? [])
      .flatMap(({ addresses = [], ports }: ApiObject) =>
        addresses.flatMap(({ targetRef }: ApiObject) =>
          ports.map(({ port }: ApiObject) => `${targetRef.name}:${port}`),
        ),
      )
      .sort()
      .join();
  const pod = async (space: string, name: string, ports: readonly ApiObject[]) =>
    await must("POST", core(space, "pods"), {
      metadata: { name, labels: { app: "walked" } },
      spec: podSpec({ ports }),
    });

  it.skipIf(!hasContainers)("Kubernetes Service", async () => {
    expect((await must("GET", `${core("default", "services")}/kubernetes`)).spec.clusterIP).toBeDefined();
    const all = (await must("GET", "/api/v1/services")).items.map(
      ({ metadata }: ApiObject) => `${metadata?.namespace}/${metadata?.name}`,
    );
    expect(all, "Find Kubernetes Service in default Namespace").toContain("default/kubernetes");
  });
  it.skipIf(!hasContainers)("kubernetes.default Endpoints and EndpointSlices", async () => {
    const { body } = await endpoints("default", "kubernetes");
    expect(body.subsets[0].addresses.length).toBeGreaterThan(0);
    const [slice] = await slices("default", "kubernetes");
    expect(slice?.endpoints[0].addresses).toEqual([body.subsets[0].addresses[0].ip]);
  });
  it("Service, endpoints", async () => {
    const { space, name } = await create({ selector: { app: "walked" }, ports: [{ port: 80 }] });
    const shows = (text: string) =>
      eventually(
        () => endpoints(space, name),
        (answer) => answer.status === 200 && places(answer) === text,
      );
    await shows("");
    await pod(space, "pod1", [{ containerPort: 80 }]);
    await shows("pod1:80");
    await pod(space, "pod2", [{ containerPort: 80 }]);
    await shows("pod1:80,pod2:80");
    await must("DELETE", `${core(space, "pods")}/pod1`);
    await shows("pod2:80");
    await must("DELETE", `${core(space, "pods")}/pod2`);
    await shows("");
  });
  it("Service, endpoints with multiple ports", async () => {
    const ports = [
      { name: "one", port: 80, targetPort: "one" },
      { name: "two", port: 81, targetPort: "two" },
    ];
    const { space, name } = await create({ selector: { app: "walked" }, ports });
    const shows = (text: string) =>
      eventually(
        () => endpoints(space, name),
        (answer) => answer.status === 200 && places(answer) === text,
      );
    await shows("");
    await pod(space, "pod1", [{ name: "one", containerPort: 100 }]);
    await shows("pod1:100");
    await pod(space, "pod2", [{ name: "two", containerPort: 101 }]);
    await shows("pod1:100,pod2:101");
    await must("DELETE", `${core(space, "pods")}/pod1`);
    await shows("pod2:101");
  });
  it.each(["EndpointSlice and Endpoints, creation/deletion", 'EndpointSlice and Endpoints, "empty" Service'])(
    "%s",
    async (title) => {
      const { space, name, path } = await create({ selector: { app: "walked" }, ports: [{ port: 80 }] });
      const count = title.includes("empty") ? 0 : 1;
      if (count > 0) await pod(space, "pod1", [{ containerPort: 80 }]);
      await eventually(
        () => slices(space, name),
        ([slice]) => slice !== undefined && (slice.endpoints ?? []).length === count,
      );
      await eventually(
        () => endpoints(space, name),
        ({ status }) => status === 200,
      );
      await must("DELETE", path);
      await eventually(
        () => slices(space, name),
        ({ length }) => length === 0,
      );
      await eventually(
        () => endpoints(space, name),
        ({ status }) => status === 404,
      );
    },
  );
  it("EndpointSlice Mirroring", async () => {
    const { space, name } = await create({ ports: [{ port: 80 }] });
    const subsets = (ip: string) => [{ addresses: [{ ip }], ports: [{ port: 80 }] }];
    await must("POST", core(space, "endpoints"), { metadata: { name }, subsets: subsets("10.1.2.3") });
    const mirrors = (ip: string | undefined) =>
      eventually(
        () => slices(space, name),
        (all) => all[0]?.endpoints[0].addresses[0] === ip,
      );
    await mirrors("10.1.2.3");
    await must("PATCH", `${core(space, "endpoints")}/${name}`, { subsets: subsets("10.2.3.4") });
    await mirrors("10.2.3.4");
    await must("DELETE", `${core(space, "endpoints")}/${name}`);
    await mirrors(undefined);
  });
  it("Service, change type", async () => {
    const { path } = await create({ type: "ExternalName", externalName: "foo.example.com" });
    const change = async (spec: ApiObject) => (await must("PATCH", path, { spec })).spec;
    expect((await must("GET", path)).spec.clusterIP).toBeUndefined();
    const internal = await change({ type: "ClusterIP", externalName: null, ports: [{ port: 80, protocol: "TCP" }] });
    expect(internal.clusterIP).toMatch(/^\d/);
    expect(
      (await change({ type: "ExternalName", externalName: "foo.example.com", clusterIP: null, clusterIPs: null }))
        .clusterIP,
    ).toBeUndefined();
    const open = await change({ type: "NodePort", externalName: null });
    expect([open.clusterIP, open.ports[0].nodePort]).toEqual([expect.stringMatching(/^\d/), expect.any(Number)]);
    const closed = await change({
      type: "ExternalName",
      externalName: "foo.example.com",
      clusterIP: null,
      clusterIPs: null,
      ports: null,
    });
    expect([closed.clusterIP, closed.ports]).toEqual([undefined, undefined]);
  });
  it.skipIf(!hasContainers)(
    "Proxy through apiserver to a Service and a pod, with and without a path, for all methods",
    async () => {
      const { space, name } = await create({
        selector: { app: "walked" },
        ports: [{ name: "web", port: 80, targetPort: 8080 }],
      });
      const spec = podSpec(agnhost("netexec", "--http-port=8080"));
      await must("POST", core(space, "pods"), { metadata: { name: "server", labels: { app: "walked" } }, spec });
      const roots = [
        `${core(space, "pods")}/server:8080/proxy`,
        `${core(space, "services")}/${name}/proxy`,
        `${core(space, "services")}/${name}:web/proxy`,
        `${core(space, "services")}/http:${name}:80/proxy`,
      ];
      for (const root of roots) {
        await eventually(
          () => call("GET", `${root}/hostname`),
          ({ text }) => text === "server",
        );
        for (const method of ["DELETE", "OPTIONS", "PATCH", "POST", "PUT", "HEAD"])
          expect((await call(method, `${root}/hostname`)).status, `${method} ${root}`).toBe(200);
        for (const method of ["GET", "HEAD"]) {
          const answer = await call(method, `${root}?method=${method}`);
          expect([answer.status, answer.headers.location]).toEqual([301, `${root}/?method=${method}`]);
        }
      }
    },
  );
});

describe("Pods", () => {
  const create = async (container: ApiObject = {}, spec: ApiObject = {}) => {
    const path = core(await namespace(), "pods");
    await must("POST", path, { metadata: { name: "walked", labels: { walk: "yes" } }, spec: podSpec(container, spec) });
    return `${path}/walked`;
  };
  const runs = (path: string) => waitFor(path, isRunning);

  it("Pods, lifecycle", async () => {
    const path = await create();
    const following = await watch(path.slice(0, path.lastIndexOf("/")));
    await following.next("MODIFIED", isRunning).catch(() => runs(path));
    await must("DELETE", path);
    await following.next("DELETED");
    following.stop();
    await gone(path);
  });
  it("Pods, update", async () => {
    const path = await create();
    await runs(path);
    await update(path, ({ metadata }) => Object.assign(metadata?.labels ?? {}, { time: "now" }));
    const { items } = await must("GET", `${path.slice(0, path.lastIndexOf("/"))}?labelSelector=time%3Dnow`);
    expect(items).toHaveLength(1);
  });
  it.skipIf(!hasContainers)("Pods, ActiveDeadlineSeconds", async () => {
    const path = await create();
    await runs(path);
    await update(path, ({ spec }) => Object.assign(spec, { activeDeadlineSeconds: 1 }));
    const { status } = await waitFor(path, (pod) => pod.status.phase === "Failed");
    expect(status.reason).toBe("DeadlineExceeded");
  });
  it("Pods, assigned hostip", async () => expect((await runs(await create())).status.hostIP).toMatch(/^\d+\./));
  it("Pods, QOS", async () => {
    const amounts = { cpu: "100m", memory: "100Mi" };
    expect(
      (await must("GET", await create({ resources: { requests: amounts, limits: amounts } }))).status.qosClass,
    ).toBe("Guaranteed");
  });
  it.each(["Pods, patching status", "Pods, completes the lifecycle of a Pod and the PodStatus"])("%s", async () => {
    const path = await create();
    await runs(path);
    await walkStatus(path, { message: "Patched by the walk" });
  });
  it.skipIf(!hasContainers)("Pods Generation, updates and graceful delete", async () => {
    const path = await create({}, { terminationGracePeriodSeconds: 5 });
    const pod = await runs(path);
    expect(pod.metadata).toMatchObject({ generation: 1 });
    await must("PATCH", path, { metadata: { labels: { a: "b" } } });
    expect((await must("GET", path)).metadata).toMatchObject({ generation: 1 });
    await must("PATCH", path, { spec: { activeDeadlineSeconds: 5000 } });
    await waitFor(path, ({ metadata, status }) => metadata?.generation === 2 && status.observedGeneration === 2);
    await must("PATCH", path, { metadata: { finalizers: ["walk.example.com/hold"] } });
    await must("DELETE", path);
    expect((await must("GET", path)).metadata).toMatchObject({ generation: 3 });
    await must("PATCH", path, { metadata: { finalizers: null } });
    await gone(path);
  });
  it("Pods Generation, 500 updates", async () => {
    const path = await create({}, { activeDeadlineSeconds: 10_000 });
    for (let index = 1; index < 500; index++)
      await must("PATCH", path, { spec: { activeDeadlineSeconds: 10_000 - index } });
    await waitFor(path, ({ metadata, status }) => metadata?.generation === 500 && status.observedGeneration === 500);
  });
  it.skipIf(!hasContainers)("In-place Pod Resize, burstable pod and replace endpoint", async () => {
    const path = await create({
      resources: { requests: { cpu: "10m", memory: "20Mi" }, limits: { cpu: "20m", memory: "40Mi" } },
    });
    await runs(path);
    const resources = { requests: { cpu: "15m", memory: "20Mi" }, limits: { cpu: "30m", memory: "40Mi" } };
    const resize = ({ spec }: ApiObject) => Object.assign(spec.containers[0], { resources });
    await update(path, resize, "/resize");
    const resized = await waitFor(path, ({ status }) => status.containerStatuses[0].resources?.limits?.cpu === "30m");
    expect(resized.spec.containers[0].resources).toEqual(resources);
    expect((await must("GET", `${path}/resize`)).spec).toEqual(resized.spec);
  });
  it.skipIf(!hasContainers)("Ephemeral Container Creation and update", async () => {
    const path = await create();
    await runs(path);
    const names = ["debugger", "debugger2"];
    for (const name of names)
      await update(
        path,
        ({ spec }) => {
          const added = { name, image: "busybox:1.36", command: ["sleep", "1000"] };
          spec.ephemeralContainers = [...(spec.ephemeralContainers ?? []), added];
        },
        "/ephemeralcontainers",
      );
    await waitFor(
      path,
      ({ status }) =>
        (status.ephemeralContainerStatuses ?? []).filter((each: ApiObject) => each.state.running).length === 2,
    );
  });
  it.each([false, true])("Taint, Pod Eviction: the taint is removed in time: %s", async (isRemoved) => {
    const [node] = ((await must("GET", "/api/v1/nodes")).items as ApiObject[]).filter(
      ({ spec }) => !spec.taints?.length,
    );
    const key = unique("walk");
    const tolerations = [{ key, operator: "Exists", effect: "NoExecute", tolerationSeconds: 3 }];
    const others = [{ operator: "Exists", key: "other" }];
    const path = await create({}, { nodeName: node?.metadata?.name, tolerations: [...tolerations, ...others] });
    await runs(path);
    const place = `/api/v1/nodes/${node?.metadata?.name}`;
    await must("PATCH", place, { spec: { taints: [{ key, value: "evict", effect: "NoExecute" }] } });
    if (!isRemoved) await gone(path);
    await must("PATCH", place, { spec: { taints: null } });
    if (!isRemoved) return;
    await new Promise((resolve) => setTimeout(resolve, 4000));
    expect(isRunning(await must("GET", path))).toBe(true);
  });
});
