/** Three voters start on volumes of different moments, and `c` has the newest. */
import { expect, it } from "vitest";
import { whyNoElection } from "../src/core/recovery.ts";
import { Cores, entry, membershipOf } from "./support/cores.ts";

const LOG = [{ index: 1, term: 1, membership: membershipOf("abc") }, entry(2, 1, "x"), entry(3, 1, "y")];

function pass(group: Cores, waitsForAll: boolean): void {
  for (let tick = 0; tick < 200; tick++)
    for (const id of group.cores.keys()) {
      const { surveys } = group.step(id, { type: "tick", waitsForAll });
      for (const from of surveys.filter((peer) => group.cores.has(peer))) {
        const { report } = group.step(from, { type: "survey", from: id, hasLoss: false });
        group.step(id, { type: "report", from, report });
      }
      group.settle();
    }
}

function waitingGroup(): Cores {
  const group = new Cores("", { startWaitTicks: 8 });
  group.add("a", LOG.slice(0, 1));
  group.add("b", LOG.slice(0, 2));
  pass(group, true);
  expect(whyNoElection(group.get("b").state)).toContain("waits for an answer of c");
  expect(group.get("a").state).toMatchObject({ term: 1, wasConfirmed: false });
  return group;
}

it("members that wait for all voters elect the late one", () => {
  const group = waitingGroup();
  group.add("c", LOG);
  pass(group, true);
  expect(group.get("a").state).toMatchObject({ leader: "c", commit: 4, wasConfirmed: true });
});

it("once they stop waiting, the longest log among them wins", () => {
  const group = waitingGroup();
  pass(group, false);
  expect(group.get("a").state).toMatchObject({ leader: "b", commit: 3, wasConfirmed: true });
});

it("a late volume with entries of the next term is not taken for a copy of the new leader's log", () => {
  const group = waitingGroup();
  pass(group, false);
  group.propose("b", "new");
  group.settle();
  group.add("c", [...LOG.slice(0, 2), entry(3, 2), entry(4, 2, "given up")]);
  pass(group, false);
  expect(group.get("c").entries(1, 4)).toEqual(group.get("b").entries(1, 4));
});

it("a late volume with a much later term does not replace the new leader's writes", () => {
  const group = waitingGroup();
  pass(group, false);
  group.add("c", [...LOG, entry(4, 50), entry(5, 50, "given up")]);
  pass(group, false);
  expect(group.get("c").state).toMatchObject({ leader: "b", commit: 3, wasConfirmed: true });
  expect(group.get("b").state.hasDiverged).toBe(false);
});
