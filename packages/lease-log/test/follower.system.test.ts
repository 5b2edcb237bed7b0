/** Tests what a replica accepts, acknowledges and promises, case by case. */
import { describe, expect, it } from "vitest";
import { durableInputOf } from "../src/driver/appender.ts";
import { recordOf, Stepper } from "./support/core.ts";

const PREV = { epoch: 4, index: 10 };
const acks = (batch: ReturnType<Stepper["step"]>) =>
  batch.sends.flatMap(({ message }) => (message.type === "ack" ? [message] : []));

describe("epochs", () => {
  it("a member that has seen a newer epoch refuses the older one, and keeps following the newer", () => {
    const node = new Stepper();
    node.probe("b", 6);
    for (const batch of [node.probe("c", 5), node.append("c", 5, PREV, 1)]) {
      expect(batch.sends).toEqual([{ to: "c", message: { type: "refuse", reason: "epoch", epoch: 6 } }]);
      expect(batch).toMatchObject({ meta: undefined, append: undefined, truncateAfter: undefined });
    }
    expect(node.append("b", 6, PREV, 1).append).toMatchObject({ epoch: 6, count: 1 });
  });

  it.each([5, 7])("a replica in epoch 6 refuses its primary's entries of epoch %i", (epoch) => {
    const node = new Stepper();
    node.probe("b", 6);
    const batch = node.append("b", epoch, PREV, 1, 10);
    expect(batch).toMatchObject({ append: undefined, applyTo: undefined });
    expect(batch.sends).toMatchObject([{ message: { type: "refuse" } }]);
  });

  it("a newer epoch deposes the primary of an older one", () => {
    const node = new Stepper();
    node.lead(5, ["a", "b"]);
    expect(node.probe("b", 6)).toMatchObject({ lost: expect.stringMatching(/epoch 6/), meta: { epochSeen: 6 } });
    expect(node.core.isLeading).toBe(false);
  });
});

describe("another cluster's primary", () => {
  const probe = { type: "probe", epoch: 9, session: 1, dataId: "E" } as const;

  it("is refused, and its epoch is not persisted", () => {
    const node = new Stepper();
    const batch = node.receive("b", probe);
    expect(batch.sends).toEqual([{ to: "b", message: { type: "refuse", reason: "foreign", epoch: 4 } }]);
    expect(batch).toMatchObject({
      meta: undefined,
      warnings: [expect.stringMatching(/cluster D, the primary's to E/)],
    });
    expect(node.append("b", 9, PREV, 1).append).toBeUndefined();
    expect(node.core.candidacy(recordOf(6, ["a"]), node.now)).toMatchObject({ abstain: expect.any(String) });
  });

  it.each<[string, (node: Stepper) => void]>([
    ["its own cluster's primary is heard", (node) => node.probe("c", 5)],
    [
      "the Lease has this node's cluster id",
      (node) => node.step({ type: "election", observed: recordOf(5, ["a", "c"], "c"), termEpoch: undefined }),
    ],
  ])("does not keep this node from leading once %s again", (_, happen) => {
    const node = new Stepper();
    node.receive("b", probe);
    happen(node);
    expect(node.core.candidacy(recordOf(6, ["a"]), node.now)).not.toHaveProperty("abstain");
  });
});

describe("entries", () => {
  it("that conflict with the primary's log are truncated, and their replacements acknowledged once durable", () => {
    const node = new Stepper({ applied: 8 });
    node.probe("b", 6);
    const batch = node.append("b", 6, { epoch: 4, index: 9 }, 2, 11);
    expect(batch).toMatchObject({ truncateAfter: 9, append: { count: 2 }, applyTo: 9 });
    expect(acks(batch)).toEqual([]);
    expect(acks(node.step({ type: "durable", index: 11 }))).toMatchObject([{ matched: 11 }]);
  });

  it("that are not durable yet are left out of the acknowledgement of a heartbeat or an earlier write", () => {
    const node = new Stepper();
    node.probe("b", 6);
    node.append("b", 6, PREV, 2);
    expect(acks(node.heartbeat("b", 6))).toMatchObject([{ matched: 10 }]);
    expect(acks(node.step({ type: "durable", index: 11 }))).toMatchObject([{ matched: 11 }]);
  });

  it("that were truncated are not acknowledged because of an fsync completion queued before the truncation", () => {
    const node = new Stepper({ applied: 8 });
    const log = { durableIndex: 10 };
    const queued = durableInputOf(log);
    node.probe("b", 6);
    node.append("b", 6, { epoch: 4, index: 9 }, 2, 11);
    log.durableIndex = 9;
    expect(acks(node.step(queued)).map(({ matched }) => matched)).not.toContain(10);
    log.durableIndex = 11;
    expect(acks(node.step(durableInputOf(log)))).toMatchObject([{ matched: 11 }]);
  });

  it("are still acknowledged in the newer replication session when an older session's probe arrives late", () => {
    const node = new Stepper();
    node.probe("b", 6, 2);
    node.append("b", 6, PREV, 0);
    expect(node.probe("b", 6, 1).sends).toEqual([]);
    expect(acks(node.heartbeat("b", 6))).toMatchObject([{ session: 2, matched: 10 }]);
    expect(node.probe("b", 6, 2).sends).toMatchObject([{ message: { type: "state", session: 2 } }]);
  });

  it("that were accepted in a session are not replaced by a snapshot offered late in that session", () => {
    const node = new Stepper();
    node.probe("b", 6);
    node.append("b", 6, PREV, 0);
    expect(node.step({ type: "snapshot-offered", from: "b", epoch: 6 })).toMatchObject({
      install: false,
      meta: undefined,
    });
    node.probe("b", 6, 2);
    expect(node.step({ type: "snapshot-offered", from: "b", epoch: 6 }).install).toBe(true);
  });

  it("applied entries are never truncated: the follower reports its state, and the primary sends a snapshot", () => {
    const node = new Stepper({ applied: 10 });
    node.probe("b", 6);
    const batch = node.append("b", 6, { epoch: 4, index: 9 }, 2, 11);
    expect(batch).toMatchObject({ truncateAfter: undefined, append: undefined });
    expect(batch.sends).toMatchObject([{ message: { type: "state", applied: 10 } }]);
  });

  it.each([
    ["of another epoch", { epoch: 3, index: 10 }],
    ["that the replica lacks", { epoch: 4, index: 12 }],
  ])("are not appended after a previous entry %s", (_, prev) => {
    const node = new Stepper();
    node.probe("b", 6);
    expect(node.append("b", 6, prev, 1).append).toBeUndefined();
  });

  it("are acknowledged and applied only up to the index known to match the primary's log", () => {
    const node = new Stepper();
    node.probe("b", 6);
    expect(acks(node.heartbeat("b", 6, { commit: 10 }))).toMatchObject([{ matched: 0 }]);
    const shown = node.append("b", 6, { epoch: 4, index: 6 }, 0, 10);
    expect(shown.applyTo).toBe(6);
    expect(acks(shown)).toMatchObject([{ matched: 6 }]);
  });
});

it("a replica's staleMs counts from its last heartbeat, once it has applied that heartbeat's commits", () => {
  const node = new Stepper();
  node.probe("b", 6);
  node.heartbeat("b", 6, { commit: 10, echo: 900 });
  expect(node.core.status(node.now).staleMs).toBe(Infinity);
  node.append("b", 6, PREV, 0, 10);
  expect(node.core.status(node.now).staleMs).toBe(100);
});

describe("a lagging replica's disk", () => {
  it("is marked as having all data once the committed entries and the epoch's first one are durable", () => {
    const node = new Stepper({ meta: { isComplete: false } });
    node.probe("b", 6);
    expect(node.heartbeat("b", 6, { commit: 10, openIndex: 11 }).meta).not.toMatchObject({ isComplete: true });
    expect(node.append("b", 6, PREV, 1).meta).toBeUndefined();
    expect(node.step({ type: "durable", index: 11 }).meta).toMatchObject({ isComplete: true });
  });

  it.each([0, 5000])("is not marked complete by a heartbeat meant for an earlier process (echoed time %i)", (echo) => {
    const node = new Stepper({ meta: { isComplete: false } });
    node.probe("b", 6);
    expect(node.append("b", 6, PREV, 0).meta).toBeUndefined();
    expect(node.heartbeat("b", 6, { commit: 1, openIndex: 1, echo }).meta).not.toMatchObject({ isComplete: true });
    expect(node.heartbeat("b", 6, { commit: 10, openIndex: 10 }).meta).toMatchObject({ isComplete: true });
  });

  it("is not marked complete by its log's length alone, only once the log matches the primary's", () => {
    const node = new Stepper({ meta: { isComplete: false } });
    node.probe("b", 6);
    expect(node.heartbeat("b", 6, { commit: 9, openIndex: 9 }).meta).not.toMatchObject({ isComplete: true });
    expect(node.append("b", 6, PREV, 0).meta).toMatchObject({ isComplete: true });
  });

  it("is not marked complete by a commit index that it heard before installing a snapshot", () => {
    const node = new Stepper();
    node.probe("b", 6);
    node.heartbeat("b", 6, { commit: 5, openIndex: 5 });
    node.step({ type: "snapshot-offered", from: "b", epoch: 6 });
    node.step({ type: "installed", at: { epoch: 4, index: 6 } });
    expect(node.append("b", 6, { epoch: 4, index: 6 }, 0).meta).toBeUndefined();
  });

  it("is empty after a snapshot failed to install", () => {
    const node = new Stepper({ applied: 10 });
    node.probe("b", 6);
    node.step({ type: "snapshot-offered", from: "b", epoch: 6 });
    node.step({ type: "installed", at: { epoch: 0, index: 0 } });
    expect(node.core.status(node.now)).toMatchObject({ last: { index: 0 }, commitIndex: 0, applied: { index: 0 } });
  });

  it("is marked incomplete, and accepts no entries, while a snapshot is being installed", () => {
    const node = new Stepper();
    node.probe("b", 6);
    node.append("b", 6, PREV, 1);
    node.probe("b", 6, 2);
    const offered = node.step({ type: "snapshot-offered", from: "b", epoch: 6 });
    expect(offered).toMatchObject({ install: true, meta: { isComplete: false } });
    expect(acks(node.heartbeat("b", 6, { commit: 10 }))).toMatchObject([{ matched: 0, isComplete: false }]);
    expect(node.step({ type: "durable", index: 11 })).toMatchObject({ sends: [], meta: undefined });
    const appended = node.append("b", 6, { epoch: 6, index: 11 }, 1, 11);
    expect(appended).toMatchObject({ append: undefined, applyTo: undefined, sends: [] });
    expect(node.core.candidacy(undefined, node.now)).toEqual({ abstain: "a snapshot is being installed" });
    expect(node.step({ type: "snapshot-offered", from: "c", epoch: 5 }).install).toBe(false);
  });
});

describe("failsafe mode", () => {
  /** A node without ticks counts as one that was busy, and listens before it takes the Lease. */
  function stayAwake(node: Stepper, ms: number): void {
    for (const end = node.now + ms; node.now < end; node.step({ type: "tick" })) node.now += 50;
  }

  it("a member that confirms the primary does not take the Lease for the requested time, unless it is released", () => {
    const node = new Stepper();
    node.probe("b", 6);
    const batch = node.heartbeat("b", 6, { until: 77 });
    expect(acks(batch)).toMatchObject([{ confirms: 77 }]);
    const held = { ...heldBy("b") };
    stayAwake(node, 1900);
    expect(node.core.candidacy(held, node.now + 99)).toMatchObject({ abstain: expect.stringMatching(/promised/) });
    expect(node.core.candidacy(held, node.now + 100)).toEqual({ epochAbove: 6 });

    const freed = new Stepper();
    freed.probe("b", 6);
    freed.heartbeat("b", 6, { until: 77 });
    expect(freed.core.candidacy({ ...held, holder: undefined }, freed.now)).toEqual({ epochAbove: 6 });
  });

  it("a member that may be taking the Lease itself does not confirm the primary", () => {
    const node = new Stepper();
    stayAwake(node, 2000);
    node.probe("b", 6);
    node.heartbeat("b", 6);
    expect(node.core.candidacy(heldBy("b"), node.now)).toEqual({ epochAbove: 6 });
    expect(acks(node.heartbeat("b", 6, { until: 77 }))).toMatchObject([{ confirms: 0 }]);
    node.now += 61_000;
    expect(acks(node.heartbeat("b", 6, { until: 78 }))).toMatchObject([{ confirms: 78 }]);
  });

  const heldBy = (holder: string) => ({
    holder,
    epoch: 6,
    annotations: { "in-sync": JSON.stringify({ dataId: "D", epoch: 6, version: 0, members: ["a", "b"] }) },
  });
});
