import { availableParallelism } from "node:os";
import { expect, it, vi } from "vitest";
import { startNodes } from "../../src/kubelet/nodes.ts";
import { defaultTiming } from "../../src/kubelet/options.ts";
import { systemClock as clock } from "../../src/machinery/clock.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import { testPlan } from "../apiserver/fixture.ts";

vi.mock("node:os", async (original) => ({
  ...(await original()),
  cpus: () => [],
  availableParallelism: vi.fn(() => 2),
}));

it.each([
  [12, "12"],
  [2, "8"],
])("with %i available cores and no list of CPUs, as without /proc, a node offers %s", async (cores, cpu) => {
  availableParallelism.mockReturnValue(cores);
  const registry = await openRegistry({ plan: testPlan });
  const recordEvent = () => undefined;
  const nodes = await startNodes({ registry, plan: testPlan, clock, nodes: ["a"], recordEvent }, defaultTiming);
  expect(registry.get("nodes", "", "a")?.status).toMatchObject({ capacity: { cpu }, allocatable: { cpu } });
  nodes.stop();
  await registry.close();
});

it("a device added to a node's capacity becomes allocatable, without undoing a concurrent change", async () => {
  const registry = await openRegistry({ plan: testPlan });
  const change = (amounts, kind) =>
    registry.modify(
      "nodes",
      "",
      "a",
      ({ status }) => void Object.assign(status, { [kind]: { ...status[kind], ...amounts } }),
      { subresource: "status" },
    );
  const seen: unknown[] = [];
  // This listener is called first, so the kubelet hears of the devices when the node has already changed again.
  registry.subscribe("nodes", ({ object, previous }) => {
    const isNew = object.status?.capacity?.["example.com/gpu"] && !previous?.status?.capacity?.["example.com/gpu"];
    if (isNew) void change({ memory: "1Gi" }, "allocatable");
    seen.push(object.status?.allocatable?.memory);
  });
  const recordEvent = () => undefined;
  const nodes = await startNodes({ registry, plan: testPlan, clock, nodes: ["a"], recordEvent }, defaultTiming);
  await change({ "example.com/gpu": "2" }, "capacity");
  await expect
    .poll(() => registry.get("nodes", "", "a")?.status?.allocatable)
    .toMatchObject({ "example.com/gpu": "2", memory: "1Gi" });
  expect(new Set(seen.slice(seen.indexOf("1Gi")))).toEqual(new Set(["1Gi"]));
  nodes.stop();
  await registry.close();
});
