import type { KubeClient } from "@coracle/kube";
import { expect, it, vi } from "vitest";
import { faultsInForce } from "../src/commands/fault.ts";

it("a drill's partition is listed as a fault, and can be cleared", async () => {
  const expression = { key: "statefulset.kubernetes.io/pod-name", operator: "In", values: ["db-0"] };
  const policy = (name: string, operator: string) => ({
    metadata: { name, namespace: "shop" },
    spec: { podSelector: { matchExpressions: [{ ...expression, operator }] } },
  });
  const policies = [policy("coracle-drill-isolation", "In"), policy("own", "NotIn")];
  const kube = {
    list: async ({ plural }: { plural: string }, { fieldSelector = "" } = {}) => ({
      items:
        plural === "faults"
          ? []
          : policies.filter(({ metadata }) => !fieldSelector || fieldSelector.endsWith(metadata.name)),
    }),
    patch: vi.fn(async (..._: unknown[]) => {}),
    delete: vi.fn(async (..._: unknown[]) => {}),
  };
  const found = await faultsInForce(kube as unknown as KubeClient);
  expect(found).toMatchObject([
    { report: { id: "drill-partition-shop", spec: { kind: "partition" }, status: { affected: ["shop/db-0"] } } },
  ]);
  await found[0]?.remove();
  expect([kube.patch.mock.calls[0]?.[1], kube.delete.mock.calls[0]?.[1]]).toEqual(["own", "coracle-drill-isolation"]);
});
