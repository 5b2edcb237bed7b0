import type { Endpoints } from "kubernetes-types/core/v1.js";
import { describe, expect, it } from "vitest";
import { container, pod, service } from "./support/manifests.ts";
import { openWorld, type World, worldWith } from "./support/world.ts";

const endpointsOf = (world: World, name: string) => world.object("endpoints", "default", name) as Endpoints;
const addresses = (world: World, name: string) =>
  (endpointsOf(world, name).subsets ?? []).flatMap((subset) =>
    (subset.addresses ?? []).map(({ targetRef }) => targetRef?.name),
  );
const slices = (world: World, name: string) =>
  world.registry.list("endpointslices.discovery.k8s.io", { labels: { "kubernetes.io/service-name": name } });

const web = (name: string, labels: Record<string, string> = { app: "web" }) =>
  pod(name, { labels, spec: { containers: [container({ ports: [{ name: "http", containerPort: 8080 }] })] } });
const selecting = { selector: { app: "web" }, ports: [{ port: 80, targetPort: "http" }] };

describe("the endpoints controllers", () => {
  it("list ready pods with resolved named ports", async () => {
    const world = await worldWith(service("web", selecting), web("a"), web("b"));
    expect(addresses(world, "web")).toEqual(["a", "b"]);
    const [subset] = endpointsOf(world, "web").subsets ?? [];
    expect(subset?.ports).toEqual([{ port: 8080, protocol: "TCP" }]);
    expect(subset?.addresses?.[0]).toMatchObject({
      nodeName: "node-1",
      targetRef: { kind: "Pod", namespace: "default" },
    });
    const [slice] = slices(world, "web");
    expect(slice).toMatchObject({ addressType: "IPv4", ports: [{ name: "", port: 8080, protocol: "TCP" }] });
    expect(slice?.metadata.labels).toMatchObject({
      "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
    });
    expect(slice?.endpoints[0]).toMatchObject({ conditions: { ready: true, serving: true, terminating: false } });
  });

  it("follow changes of a pod's readiness", async () => {
    const world = await worldWith(service("web", selecting), web("a"));
    await world.kubelet.makeUnready("a");
    await world.settle();
    expect(endpointsOf(world, "web").subsets?.[0]).toMatchObject({ notReadyAddresses: [{ targetRef: { name: "a" } }] });
    expect(endpointsOf(world, "web").subsets?.[0]?.addresses).toBeUndefined();
    expect(slices(world, "web")[0]?.endpoints[0]?.conditions).toMatchObject({ ready: false, serving: false });
    await world.kubelet.makeReady("a");
    await world.settle();
    expect(addresses(world, "web")).toEqual(["a"]);
  });

  it("switch to another pod when the selected label moves to it", async () => {
    const world = await worldWith(
      service("master", { selector: { role: "master" }, ports: [{ port: 5555 }] }),
      web("a", { role: "master" }),
      web("b", {}),
    );
    const setRole = (name: string, role: string) =>
      world.registry.modify("pods", "default", name, ({ metadata }) => {
        metadata!.labels = { role };
      });
    await Promise.all([setRole("a", "replica"), setRole("b", "master")]);
    await world.settle();
    expect(addresses(world, "master")).toEqual(["b"]);
    expect(
      slices(world, "master").flatMap(({ endpoints }) => endpoints.map(({ targetRef }) => targetRef?.name)),
    ).toEqual(["b"]);
  });

  it("publish unready pods, with host names, for a headless Service that asks for it", async () => {
    const world = await openWorld();
    const named = web("a");
    Object.assign(named.spec!, { hostname: "a", subdomain: "peers" });
    world.kubelet.holdBack("a");
    await world.apply(service("peers", { ...selecting, clusterIP: "None", publishNotReadyAddresses: true }), named);
    expect(endpointsOf(world, "peers").subsets?.[0]?.addresses).toMatchObject([{ hostname: "a" }]);
    expect(endpointsOf(world, "peers").metadata?.labels).toMatchObject({ "service.kubernetes.io/headless": "" });
    expect(slices(world, "peers")[0]?.endpoints).toMatchObject([{ hostname: "a", conditions: { ready: true } }]);
  });

  it("mark a terminating pod in EndpointSlices, and drop it from Endpoints", async () => {
    const world = await worldWith(service("web", selecting), web("a"));
    world.kubelet.holdStop("a");
    await world.delete("pods", "default", "a");
    expect(endpointsOf(world, "web").subsets).toBeUndefined();
    expect(slices(world, "web")[0]?.endpoints[0]?.conditions).toEqual({
      ready: false,
      serving: true,
      terminating: true,
    });
    await world.kubelet.letStop("default", "a");
    await world.settle();
    expect(slices(world, "web")[0]?.endpoints).toEqual([]);
  });

  it("split a Service with more than a hundred pods into several EndpointSlices", async () => {
    const world = await worldWith(service("web", selecting));
    await Promise.all(Array.from({ length: 105 }, (_, i) => world.registry.create("pods", web(`p${i}`))));
    await world.settle();
    expect(
      slices(world, "web")
        .map(({ endpoints }) => endpoints.length)
        .sort(),
    ).toEqual([100, 5]);
    expect(addresses(world, "web")).toHaveLength(105);
  });

  it("leave manual Endpoints unchanged, and mirror them to an EndpointSlice", async () => {
    const world = await openWorld();
    const subsets = [{ addresses: [{ ip: "10.0.0.7" }], ports: [{ port: 9000, appProtocol: "http" }] }];
    const manual = { apiVersion: "v1", kind: "Endpoints", metadata: { name: "db", namespace: "default" }, subsets };
    await world.apply(service("db", { ports: [{ port: 9000 }] }), manual);
    expect(endpointsOf(world, "db").subsets?.[0]?.addresses).toEqual([{ ip: "10.0.0.7" }]);
    expect(slices(world, "db")[0]?.endpoints).toMatchObject([{ addresses: ["10.0.0.7"], conditions: { ready: true } }]);
    expect(slices(world, "db")[0]?.ports).toMatchObject([{ port: 9000, appProtocol: "http" }]);
    await world.delete("endpoints", "default", "db");
    expect(slices(world, "db")).toEqual([]);
  });

  it("copy a Service's changed labels to its EndpointSlices", async () => {
    const world = await worldWith(service("web", selecting), web("a"));
    for (const labels of [{ tier: "front" }, {}]) {
      await world.registry.modify("services", "default", "web", ({ metadata }) => {
        metadata!.labels = labels;
      });
      await world.settle();
      expect(slices(world, "web").map(({ metadata }) => metadata.labels?.tier)).toEqual([labels.tier]);
    }
  });

  it.each(["db", "kubernetes"])("restore the deleted EndpointSlice of the selectorless Service %s", async (name) => {
    const world = await openWorld({ apiServer: { host: "127.10.0.1", port: 6443 } });
    const subsets = [{ addresses: [{ ip: "10.0.0.7" }], ports: [{ port: 9000 }] }];
    const manual = { apiVersion: "v1", kind: "Endpoints", metadata: { name: "db", namespace: "default" }, subsets };
    await world.apply(service("db", { ports: [{ port: 9000 }] }), manual);
    await world.delete("endpointslices.discovery.k8s.io", "default", slices(world, name)[0].metadata.name);
    expect(slices(world, name)).toHaveLength(1);
  });

  it("delete the Endpoints and EndpointSlices of a deleted Service", async () => {
    const world = await worldWith(service("web", selecting), web("a"));
    expect([addresses(world, "web"), slices(world, "web").length]).toEqual([["a"], 1]);
    await world.delete("services", "default", "web");
    expect(world.registry.get("endpoints", "default", "web")).toBeUndefined();
    expect(slices(world, "web")).toEqual([]);
  });

  it("leave Endpoints without a Service unchanged", async () => {
    const world = await openWorld();
    const subsets = [{ addresses: [{ ip: "10.0.0.24" }], ports: [{ port: 80 }] }];
    await world.apply({
      apiVersion: "v1",
      kind: "Endpoints",
      metadata: { name: "own", namespace: "default" },
      subsets,
    });
    expect(world.registry.get("endpoints", "default", "own")).toMatchObject({ subsets });
  });

  it("keep the kubernetes Service pointing at the API server", async () => {
    const world = await openWorld({ apiServer: { host: "127.10.0.1", port: 6443 } });
    expect(world.object("services", "default", "kubernetes").spec.ports[0]).toMatchObject({
      name: "https",
      port: 443,
      targetPort: 6443,
    });
    expect(endpointsOf(world, "kubernetes").subsets).toEqual([
      { addresses: [{ ip: "127.10.0.1" }], ports: [{ name: "https", port: 6443, protocol: "TCP" }] },
    ]);
    expect(slices(world, "kubernetes").map(({ metadata }) => metadata.name)).toEqual(["kubernetes"]);
    await world.delete("endpoints", "default", "kubernetes");
    expect(endpointsOf(world, "kubernetes").subsets).toHaveLength(1);
  });
});

it("a Service that is being deleted gets no new EndpointSlice", async () => {
  const held = service("web", selecting);
  held.metadata.finalizers = ["example.com/hold"];
  const world = await worldWith(held, web("a"));
  await world.registry.delete("services", "default", "web");
  await world.registry.delete("endpointslices.discovery.k8s.io", "default", slices(world, "web")[0].metadata.name);
  await world.settle();
  expect(slices(world, "web")).toEqual([]);
});
