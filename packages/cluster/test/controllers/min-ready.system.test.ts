import { expect, it, vi } from "vitest";
import { template } from "./support/manifests.ts";
import { openWorld } from "./support/world.ts";

it.each([
  ["ReplicaSet", "replicasets.apps", "availableReplicas"],
  ["DaemonSet", "daemonsets.apps", "numberAvailable"],
])("a %s counts a pod whose minReadySeconds elapse during a status write", async (kind, resource, field) => {
  const world = await openWorld();
  const { clock, registry } = world;
  const dueMs = clock.now() + 7000;
  // As real timers may, these fire a millisecond early. The write of the status then takes that millisecond.
  const [after, modify] = [clock.after.bind(clock), registry.modify.bind(registry)];
  vi.spyOn(clock, "after").mockImplementation((ms, callback) => after(ms === 7000 ? ms - 1 : ms, callback));
  vi.spyOn(registry, "modify").mockImplementation(async (...args) => {
    const written = await modify(...args);
    if (args[0] === resource && clock.now() === dueMs - 1) clock.step(1);
    return written;
  });
  const spec = { selector: { matchLabels: { app: "web" } }, template: template(), minReadySeconds: 7 };
  await world.apply({ apiVersion: "apps/v1", kind, metadata: { name: "web", namespace: "default" }, spec });
  await world.advance(8000);
  expect(world.object(resource, "default", "web").status[field]).toBe(1);
});
