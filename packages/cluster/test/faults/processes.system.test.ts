import { expect, it } from "vitest";
import { pause } from "../../src/faults/effects/processes.ts";

const pods = [
  { metadata: { name: "kvstore-0", namespace: "kvstore" } },
  { metadata: { name: "stopped", namespace: "default" } },
];
const world = {
  registry: {
    list: (_, { namespace } = {}) => pods.filter(({ metadata }) => [undefined, metadata.namespace].includes(namespace)),
  },
  processes: { freezePod: ({ name }) => name !== "stopped" },
};

it.each([
  [{ pods: ["kvstore-0"] }, "in the namespace default. To reach kvstore/kvstore-0, set namespace=kvstore."],
  [{ pods: ["stopped"] }, "in the namespace default. See: kubectl get pods --all-namespaces"],
  [{ pods: ["nobody"] }, "in the namespace default. See: kubectl get pods --all-namespaces"],
])("the fault pause names the pods' namespace if none matches %o", (target, advice) =>
  expect(() => pause(target, world)).toThrow(`None of these pods runs ${advice}`),
);

it("the fault pause reports the pods that it has paused", () =>
  expect(pause({ namespace: "kvstore", pods: ["kvstore-0"] }, world).affected).toEqual(["kvstore/kvstore-0"]));
