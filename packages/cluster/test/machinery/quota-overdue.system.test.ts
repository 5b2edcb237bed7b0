import { expect, it } from "vitest";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import { fixedClock, plan, pod } from "./support.ts";

it("a pod stuck terminating on a lost node stops counting towards quotas, as in Kubernetes", async () => {
  const clock = fixedClock();
  const registry = await openRegistry({ plan, clock });
  const spec = { hard: { pods: "1" } };
  await registry.create("resourcequotas", { metadata: { name: "q", namespace: "default" }, spec });
  await registry.create("pods", pod("a", { nodeName: "silent", terminationGracePeriodSeconds: 30 }));
  await registry.delete("pods", "default", "a");
  clock.advance(59_000);
  await expect(registry.create("pods", pod("b"))).rejects.toThrow("exceeded quota: q, requested: pods=1, used: pods=1");
  clock.advance(2_000);
  expect((await registry.create("pods", pod("b"))).metadata.name).toBe("b");
});
