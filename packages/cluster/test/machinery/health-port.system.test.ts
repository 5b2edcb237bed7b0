/** The expected texts are those of kube-apiserver 1.34. */
import { expect, it } from "vitest";
import { allocateService } from "../../src/machinery/kinds/service/addresses.ts";
import type { WriteContext } from "../../src/machinery/resources/kind.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { ServiceAllocator } from "../../src/machinery/write/allocator.ts";
import { plan, registry, useRegistry } from "./support.ts";

useRegistry();

const local = { type: "LoadBalancer", externalTrafficPolicy: "Local" };
const create = (name: string, spec: ApiObject) =>
  registry.create<string>("services", {
    metadata: { name, namespace: "default" },
    spec: { ports: [{ port: 80 }], ...spec },
  });
const change = (name: string, spec: ApiObject) =>
  registry.modify<string>("services", "default", name, (draft) => void Object.assign(draft.spec, spec));
const portOf = (name: string) => registry.get("services", "default", name)?.spec?.healthCheckNodePort;

it("healthCheckNodePort is allocated only while a LoadBalancer has externalTrafficPolicy Local", async () => {
  await create("a", local);
  const port = portOf("a");
  expect(port).toBeGreaterThanOrEqual(30000);
  await change("a", { healthCheckNodePort: undefined });
  expect(portOf("a")).toBe(port);
  await change("a", { externalTrafficPolicy: "Cluster" });
  expect(portOf("a")).toBeUndefined();
  await create("b", { ...local, healthCheckNodePort: port });
  expect(portOf("b")).toBe(port);
});

it("healthCheckNodePort is allocated when a Service becomes a load balancer", async () => {
  await create("a", { type: "NodePort", externalTrafficPolicy: "Local" });
  expect(portOf("a")).toBeUndefined();
  await change("a", { type: "LoadBalancer" });
  expect(portOf("a")).toBeGreaterThanOrEqual(30000);
});

it("healthCheckNodePort is refused if it is taken, out of range, changed, or not needed", async () => {
  await create("a", { ...local, healthCheckNodePort: 31999 });
  await expect(create("b", { ...local, healthCheckNodePort: 31999 })).rejects.toThrow(
    "Internal error occurred: failed to allocate requested HealthCheck NodePort 31999: provided port is already allocated",
  );
  await expect(create("b", { ...local, healthCheckNodePort: 999 })).rejects.toThrow(
    "failed to allocate requested HealthCheck NodePort 999: provided port is not in the valid range. The range of valid ports is 30000-32767",
  );
  await expect(create("b", { healthCheckNodePort: 31998 })).rejects.toThrow(
    "spec.healthCheckNodePort: Invalid value: 31998: may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'",
  );
  await expect(change("a", { healthCheckNodePort: 32000 })).rejects.toThrow(
    "spec.healthCheckNodePort: Forbidden: field is immutable",
  );
});

it.each([
  ["its healthCheckNodePort", { ...local, healthCheckNodePort: 32767, ports: [{ protocol: "TCP" }] }],
  ["another port", { type: "NodePort", ports: [{ protocol: "TCP" }, { protocol: "TCP", nodePort: 32767 }] }],
])("a Service's random node port never collides with the one that it requests as %s", (_, spec) => {
  const allocator = new ServiceAllocator(plan);
  const allButTheLast = Array.from({ length: 2767 }, (_, index) => ({ nodePort: 30000 + index }));
  allocator.adopt("other", { spec: { ports: allButTheLast } });
  const service = { metadata: { uid: "own" }, spec: { ...spec, clusterIP: "None", clusterIPs: ["None"] } };
  const errors = allocateService(service, { allocations: allocator.begin() } as unknown as WriteContext);
  expect(JSON.stringify(errors)).toMatch(/ports\[0\]\.nodePort.*range is full/);
});

it("a load balancer that allocates no node ports reserves and keeps those that it requests", async () => {
  const spec = { type: "LoadBalancer", allocateLoadBalancerNodePorts: false };
  const ports = [
    { name: "a", port: 80, nodePort: 31000 },
    { name: "b", port: 81 },
  ];
  await create("a", { ...spec, ports });
  await expect.soft(create("b", { ...spec, ports })).rejects.toThrow("provided port is already allocated");
  await change("a", { selector: { app: "a" } });
  const kept = registry.get("services", "default", "a")?.spec?.ports;
  expect(kept?.map(({ nodePort }) => nodePort)).toEqual([31000, undefined]);
  await change("a", { ports: [{ port: 80 }] });
  await create("c", { type: "NodePort", ports });
});
