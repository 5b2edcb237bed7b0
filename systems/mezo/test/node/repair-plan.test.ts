import { expect, it } from "vitest";
import { planRepair, sourceKinds } from "../../src/node/repair-plan.ts";

const paths = { data: "/data", signState: "/data/state.json", nodeKey: "/node.json", validatorKey: "/key.json" };

it.each([
  ["/data/evm/state/data.mdb", "peers", ["consensus-2", "evm", "comet", "snapshots"]],
  ["/data/comet/data.mdb", "self", ["comet"]],
  ["/data/state.json", "operator", []],
  ["/key.json", "operator", []],
])("a damaged %s is repaired from: %s", (file, from, names) => {
  expect(planRepair(file, paths, { revision: 2 })).toEqual({ from, names });
});

it("a folder that holds the sign state is never set aside", () => {
  const plan = planRepair("/data/evm", { ...paths, signState: "/data/consensus/state.json" }, { revision: 1 });
  expect(plan.names).toEqual([]);
});

it("a node that keeps all blocks takes no snapshot, even if a restore has left no other source", () => {
  const restored = { appHash: new Uint8Array(32) };
  expect([sourceKinds({}, false), sourceKinds(restored, false), sourceKinds(restored, true)]).toEqual([
    ["blocks"],
    [],
    ["snapshot"],
  ]);
});
