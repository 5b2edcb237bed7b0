/** The primary's decisions about replicas that are ahead of it, or damaged. */
import { describe, expect, it } from "vitest";
import { formatRecord } from "../src/core/in-sync-record.ts";
import { Stepper, setOf } from "./support/core.ts";

function primaryOf(members: readonly string[], losslessSince?: number): Stepper {
  const node = new Stepper();
  const text = formatRecord("D", "sync", { ...setOf(4, members), committed: { epoch: 4, index: 1 }, losslessSince });
  node.termLeftMs = 5000;
  node.step({ type: "election", observed: { holder: "a", epoch: 5, annotations: { "in-sync": text } }, termEpoch: 5 });
  node.step({ type: "durable", index: 11 });
  return node;
}

describe("a replica that has applied entries which the primary lacks", () => {
  const answer = (node: Stepper) => node.state("b", 5, 20, { applied: 20 });

  it.each([[["a", "b"]], [["a"]]])("makes the primary of %j step down and count as incomplete", (members) => {
    expect(answer(primaryOf(members, 1))).toMatchObject({
      snapshots: [],
      stepDown: { to: "b" },
      meta: { isComplete: false },
    });
  });

  it("shows in the primary's status", () => {
    const node = primaryOf(["a", "b"], 1);
    expect(node.core.status(node.now).lastLoss).toBeUndefined();
    answer(node);
    expect(node.core.status(node.now).lastLoss).toMatch(/^b has applied entry \d+:20, which this disk has lost$/);
  });

  it("is left alone by a primary that has acknowledged writes of its own", () => {
    const node = primaryOf(["a"], 1);
    node.step({ type: "propose", count: 1 });
    node.step({ type: "durable", index: 12 });
    expect(answer(node)).toMatchObject({ snapshots: [], feeds: [], stepDown: undefined });
  });

  it("is overwritten if those entries were given up", () => {
    expect(answer(primaryOf(["a"])).snapshots).toHaveLength(1);
  });

  it("takes no snapshot from a later primary either", () => {
    const node = new Stepper({ applied: 10 });
    node.receive("b", { type: "probe", epoch: 5, session: 2, dataId: "D", isAhead: true });
    node.probe("c", 6);
    expect(node.step({ type: "snapshot-offered", from: "c", epoch: 6 }).install).toBe(false);
  });
});

it("repairs are granted one at a time, each after a scrub of the primary", () => {
  const node = primaryOf(["a"], 1);
  const scrub = () => node.step({ type: "scrubbed", startedAt: node.now });
  const granted = () => {
    node.now += 250;
    return node
      .step({ type: "tick" })
      .sends.filter(({ message }) => message.type === "probe" && message.repairId)
      .map(({ to }) => to);
  };
  for (const id of ["b", "c"]) node.receive(id, { type: "refuse", reason: "halted", epoch: 4, repairId: 1 });
  expect([granted(), granted()]).toEqual([[], []]);
  scrub();
  expect(granted()).toEqual(["b"]);
  node.state("b", 5, 0, { session: 3 });
  expect(granted()).toEqual([]);
  expect(node.core.needsScrub).toBe(false);
  node.ack("b", 5, 11, { session: 3 });
  expect(granted()).toEqual([]);
  scrub();
  expect(granted()).toEqual(["c"]);
});
