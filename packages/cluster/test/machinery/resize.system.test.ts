import { beforeEach, expect, it } from "vitest";
import type { ApiRegistry } from "../../src/machinery/api-registry.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { descriptor, openTestRegistry, pod } from "./support.ts";

let registry: ApiRegistry;
beforeEach(async () => {
  registry = await openTestRegistry();
  const resources = { requests: { cpu: "100m", memory: "64Mi" }, limits: { cpu: "200m" } };
  await registry.create("pods", pod("x", { containers: [{ name: "main", image: "busybox", resources }] }));
});

const resize = (container: ApiObject) =>
  registry.patch(
    descriptor(registry, "pods"),
    "default",
    "x",
    "strategic",
    { spec: { containers: [{ name: "main", ...container }] } },
    { subresource: "resize" },
  );

it("a pod's resize subresource changes the CPU and memory of a container", async () => {
  const { object } = await resize({ resources: { requests: { cpu: "150m" }, limits: { memory: "1Gi" } } });
  expect(object.spec.containers[0].resources).toEqual({
    requests: { cpu: "150m", memory: "64Mi" },
    limits: { cpu: "200m", memory: "1Gi" },
  });
  expect(object.metadata.generation).toBe(2);
});

it.each([
  [
    { resources: { requests: { cpu: "200m", memory: "64Mi" }, limits: { memory: "64Mi" } } },
    'spec: Invalid value: "Burstable": Pod QOS Class may not change as a result of resizing',
  ],
  [{ resources: { requests: { cpu: "1" } } }, "must be less than or equal to cpu limit of 200m"],
  [
    { resources: { limits: { cpu: null } } },
    "spec.containers[0].resources.limits: Forbidden: resource limits cannot be removed",
  ],
  [{ image: "alpine" }, "spec: Forbidden: only cpu and memory resources are mutable"],
  [{ name: "other", image: "busybox" }, "spec.containers: Forbidden: containers may not be added or removed on resize"],
])("a pod's resize subresource refuses %o", async (container, message) => {
  await expect(resize(container)).rejects.toThrow(message);
});
