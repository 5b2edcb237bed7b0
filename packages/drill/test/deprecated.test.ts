/** Programs that use former names keep working. */
import { expect, it } from "vitest";
import { faults, replacePods } from "../src/index.ts";

function fakeCluster() {
  const deleted: string[] = [];
  const kube = { delete: async (_: unknown, name: string) => void deleted.push(name) };
  return { deleted, context: { kube, namespace: "shop", pods: async () => [] } };
}

it("a fault still accepts its context under the deprecated name `ground`", async () => {
  const { deleted, context } = fakeCluster();
  await faults.delete.inject({ ground: context, leader: { name: "shop-0" } } as never);
  expect(deleted).toEqual(["shop-0"]);
});

it("a pod fault logs through the deprecated `say` if its context has no `log`", async () => {
  const lines: string[] = [];
  const context = { ...fakeCluster().context, say: (line: string) => lines.push(line), waitFor: async () => {} };
  await replacePods(context as never, [{ metadata: { name: "shop-1" } }]);
  expect(lines).toEqual([expect.stringContaining("shop-1")]);
});
