import type { Pod } from "kubernetes-types/core/v1.js";
import { expect, it } from "vitest";
import { StatusWriter } from "../../src/kubelet/pod/status-writer.ts";
import { systemClock } from "../../src/machinery/clock.ts";
import type { Registry } from "../../src/machinery/types.ts";

it("a pod's status change is written even if it is reported just as the previous write ends", async () => {
  for (let microtasks = 0; microtasks < 10; microtasks++) {
    const pod: Pod = { metadata: { uid: "a" } };
    const registry = { modify: async (...args: unknown[]) => (args[3] as (draft: Pod) => void)(pod) };
    let phase = "Pending";
    const writer = new StatusWriter(registry as unknown as Registry, systemClock, pod, () => ({ phase }));
    writer.report();
    for (let n = 0; n < microtasks; n++) await Promise.resolve();
    phase = "Running";
    writer.report();
    await writer.close();
    expect(pod.status, `after ${microtasks} microtasks`).toEqual({ phase: "Running" });
  }
});
