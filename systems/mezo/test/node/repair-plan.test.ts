import { expect, it } from "vitest";
import { Repair } from "../../src/node/repair.ts";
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

it.each([
  [1, false, undefined],
  [9, true, undefined],
  [9, false, expect.stringContaining("--only")],
])(
  "a node says whether it needs a restore, from height %i and with state sync %s",
  (height, mayLoseHistory, remedy) => {
    const start = { chain_id: "mezo_31611-2", initial_height: height, app_hash: "ab".repeat(32) };
    const genesis = { ...start, consensus: { validators: [] }, app_state: { evm: {} } };
    const quarantine = { markDamaged: async () => undefined };
    const repair = new Repair({ paths, genesis, quarantine, mayLoseHistory, logger: { error: () => undefined } });
    repair.report({ file: "/data/evm", problem: "it is cut" });
    expect(repair.problem.remedy).toEqual(remedy);
  },
);
