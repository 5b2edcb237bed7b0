import { describe, expect, it } from "vitest";
import { createEventRecorder } from "../../src/machinery/events.ts";
import { pod } from "./support/manifests.ts";
import { openWorld, type World } from "./support/world.ts";

async function openRecorder() {
  const world = await openWorld({ nodes: [] });
  const record = createEventRecorder(world);
  const created = await world.registry.create("pods", pod("p", { spec: { schedulerName: "other" } }));
  const drain = async () => {
    for (let i = 0; i < 10; i += 1) await new Promise((resolve) => setImmediate(resolve));
    await world.settle();
  };
  return { world, record, created, drain };
}
const about = (world: World) =>
  world.registry.list("events").filter(({ involvedObject }) => involvedObject.name === "p");

describe("Events", () => {
  it("have the same fields as in Kubernetes", async () => {
    const { world, record, created, drain } = await openRecorder();
    record(created, "Warning", "BackOff", "Back-off restarting", "kubelet", "node-1");
    await drain();
    const [event] = about(world);
    expect(event?.metadata.name).toMatch(/^p\.[0-9a-f]{16}$/);
    expect(event).toMatchObject({
      involvedObject: { apiVersion: "v1", kind: "Pod", namespace: "default", name: "p", uid: created.metadata.uid },
      type: "Warning",
      reason: "BackOff",
      message: "Back-off restarting",
      source: { component: "kubelet", host: "node-1" },
      reportingComponent: "kubelet",
      reportingInstance: "node-1",
      firstTimestamp: "2026-01-01T00:00:00Z",
      lastTimestamp: "2026-01-01T00:00:00Z",
      count: 1,
    });
  });

  it("are counted when they repeat", async () => {
    const { world, record, created, drain } = await openRecorder();
    for (let i = 0; i < 3; i += 1) record(created, "Warning", "BackOff", "again", "kubelet");
    await drain();
    await world.advance(5_000);
    record(created, "Warning", "BackOff", "again", "kubelet");
    await drain();
    expect(about(world)).toMatchObject([
      { count: 4, firstTimestamp: "2026-01-01T00:00:00Z", lastTimestamp: "2026-01-01T00:00:05Z" },
    ]);
  });

  it("with different messages are combined from the eleventh on", async () => {
    const { world, record, created, drain } = await openRecorder();
    for (let i = 0; i < 14; i += 1) record(created, "Warning", "Unhealthy", `probe ${i}`, "kubelet");
    await drain();
    expect(about(world)).toHaveLength(11);
    expect(about(world).at(-1)).toMatchObject({ count: 4, message: "(combined from similar events): probe 13" });
  });

  it("of one object are rate-limited: a burst of 25, then one every five minutes", async () => {
    const { world, record, created, drain } = await openRecorder();
    for (let i = 0; i < 40; i += 1) record(created, "Warning", "BackOff", "again", "kubelet");
    await drain();
    expect(about(world)[0]?.count).toBe(25);
    await world.advance(300_000);
    for (let i = 0; i < 5; i += 1) record(created, "Warning", "BackOff", "again", "kubelet");
    await drain();
    expect(about(world)[0]?.count).toBe(26);
  });

  it("that can't be written never fail the caller", async () => {
    const { world, record, created, drain } = await openRecorder();
    record({ ...created, metadata: { ...created.metadata, namespace: "nowhere" } }, "Normal", "X", "x", "test");
    await drain();
    expect(about(world)).toEqual([]);
  });

  it("expire an hour after they were written, even with an old lastTimestamp", async () => {
    const { world, created } = await openRecorder();
    const { namespace = "", name, uid } = created.metadata;
    const event = {
      metadata: { name: "old", namespace },
      involvedObject: { kind: "Pod", name, namespace, uid },
      lastTimestamp: "2001-01-01T00:00:00Z",
    };
    await world.registry.create("events", event);
    await world.advance(3_599_000);
    expect(world.registry.get("events", namespace, "old")).toBeDefined();
    await world.advance(1_000);
    expect(world.registry.get("events", namespace, "old")).toBeUndefined();
  });

  it("expire an hour after they were last seen", async () => {
    const { world, record, created, drain } = await openRecorder();
    record(created, "Normal", "Started", "started", "kubelet");
    await drain();
    await world.advance(1_800_000);
    record(created, "Normal", "Started", "started", "kubelet");
    await drain();
    await world.advance(3_599_000);
    expect(about(world)).toHaveLength(1);
    await world.advance(1_000);
    expect(about(world)).toEqual([]);
  });
});
