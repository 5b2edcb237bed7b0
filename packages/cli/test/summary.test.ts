import { expect, it } from "vitest";
import { canSparePod, summaryText, usableHints, worstBridgeHealth } from "../src/status/summary.ts";

const EMPTY = { system: "mojave", namespaces: ["x"], ready: 0, pods: [], addresses: [], tryNext: [], missing: [] };
const POD = {
  name: "a-0",
  ready: false,
  namespace: "n",
  phase: "Running",
  role: "",
  restarts: 0,
  address: "",
  node: "",
};

it("the status summary warns if no pod leads, and only then", () => {
  expect(summaryText({ ...EMPTY, hasLeader: false })).toContain("No pod leads");
  const silent = { ...POD, ready: true, role: "unknown" };
  expect(summaryText({ ...EMPTY, hasLeader: false, pods: [silent] })).toContain("not all could be asked");
  expect(summaryText({ ...EMPTY, hasLeader: true })).not.toContain("No pod leads");
  expect(summaryText(EMPTY)).not.toContain("No pod leads");
});

it("the status summary shows the worst bridge health that any pod reports", () => {
  const views = [
    { waiting: 0, shortfall: "9", problems: [] },
    { waiting: 2, problems: ["the sidecar can't pay"] },
    { waiting: 1, shortfall: "500000000000000000", problems: ["the sidecar can't pay"] },
  ];
  const bridge = worstBridgeHealth([{}, ...views.map((view) => ({ details: { bridge: view } }))]);
  expect(summaryText({ ...EMPTY, bridge })).toContain(
    "Bridge\n  2 transfers wait\n  it lacks 0.5 BTC\n  the sidecar can't pay",
  );
  expect(worstBridgeHealth([{ details: { height: 1 } }])).toBeUndefined();
});

it("while no pod leads, the status summary shows the pods' problems, and no hint for the leader", () => {
  const pods = [1, 2].map(() => ({ ...POD, details: { problems: ["the disk is empty"] } }));
  const text = summaryText({ ...EMPTY, hasLeader: false, pods, bridge: { waiting: 0, problems: [] } });
  expect(text).toContain("coracle logs mojave\n  the disk is empty\n\nBridge (may be out of date");
  const hints = ["coracle env", "kubectl delete pod {leader}"];
  expect([false, true, undefined].map((hasLeader) => usableHints(hints, hasLeader).length)).toEqual([1, 2, 2]);
});

it("can spare a pod only while there are several, and all are ready", () => {
  const [up, down] = [{ ready: true }, { ready: false }];
  expect([[up], [up, up], [up, up, down]].map(canSparePod)).toEqual([false, true, false]);
});

it("does not suggest deleting the only pod", () => {
  expect(usableHints(["coracle env", "{kubectl} delete pod {leader}"], true, false)).toEqual(["coracle env"]);
});
