/**
 * Tests the rules of fast failover: who promises what, when reads are answered, and who may take the Lease before it
 * ends.
 */
import { describe, expect, it } from "vitest";
import type { ObservedLease } from "../src/index.ts";
import { META, proofAt, recordOf, Stepper, setOf } from "./support/core.ts";

const FAST = { fastFailover: true, timing: { ...timingOf(), heartbeatMs: 100 } };
const PROMISE_MS = 1000;

function timingOf() {
  return { replicaTimeoutMs: 2000, downTimeoutMs: 250, slowReplicaMs: 5000, bootstrapWaitMs: 3000, switchoverMs: 2000 };
}

/** The Lease of epoch 5, held by `b`, with a record that says that all members have promised. */
function promised(members: readonly string[], more: Partial<ObservedLease> = {}): ObservedLease {
  const text = JSON.stringify({ dataId: "D", epoch: 5, version: 1, members, isPromised: true });
  return { holder: "b", epoch: 5, annotations: { "in-sync": text }, ...more };
}

/** Node `a` has been up for long. It follows `b` in epoch 5 and has just promised. */
function follower(): Stepper {
  const node = new Stepper({ config: FAST });
  node.now = 10_000;
  node.probe("b", 5);
  node.heartbeat("b", 5, { until: node.now + 800, forMs: PROMISE_MS });
  return node;
}

/** Lets time pass, with the ticks of a running process. */
function pass(node: Stepper, ms: number): void {
  for (const end = node.now + ms; node.now < end;) {
    node.now = Math.min(end, node.now + 50);
    node.step({ type: "tick" });
  }
}

const confirms = (batch: ReturnType<Stepper["step"]>) =>
  batch.sends.flatMap(({ message }) => (message.type === "ack" ? [message.confirms] : []));

describe("a replica whose primary is silent", () => {
  it("may take the Lease early once its promise not to has expired, and drops the primary from the in-sync set", () => {
    const node = follower();
    const lease = promised(["a", "b", "c"]);
    pass(node, PROMISE_MS - 1);
    expect(node.core.mayTakeEarly(lease, node.now)).toBe(false);
    expect(node.core.candidacy(lease, node.now)).toMatchObject({ retryMs: 1 });
    node.now += 1;
    expect(node.core.mayTakeEarly(lease, node.now)).toBe(true);
    const answer = node.core.candidacy(lease, node.now);
    expect(answer).toMatchObject({ epochAbove: 5 });
    const { annotations = {} } = answer as { annotations?: Record<string, string> };
    expect(JSON.parse(annotations["in-sync"] as string)).toEqual({
      dataId: "D",
      mode: "sync",
      epoch: 5,
      version: 1,
      members: ["a", "c"],
    });
  });

  it("keeps that primary in the in-sync set if only one member would remain", () => {
    const node = follower();
    node.now += PROMISE_MS;
    expect(node.core.candidacy(promised(["a", "b"]), node.now)).toEqual({ epochAbove: 5 });
  });

  it.each<[string, ObservedLease]>([
    ["that does not record the replicas' promises not to take it", recordOf(5, ["a", "b"], "b")],
    ["whose in-sync set dates from an earlier epoch", { ...promised(["a", "b"]), epoch: 6 }],
    ["of a primary that it has not followed", promised(["a", "b"], { holder: "c" })],
    ["whose in-sync set excludes this replica", promised(["b", "c"])],
    ["that was released", promised(["a", "b"], { holder: undefined })],
  ])("waits for the expiry of a Lease %s", (_, lease) => {
    const node = follower();
    pass(node, 5000);
    expect(node.core.mayTakeEarly(lease, node.now)).toBe(false);
  });

  it("waits for messages first if it was starved of CPU itself", () => {
    const node = follower();
    const lease = promised(["a", "b", "c"]);
    node.now += 5000;
    expect(node.core.mayTakeEarly(lease, node.now)).toBe(false);
    pass(node, 300);
    expect(node.core.mayTakeEarly(lease, node.now)).toBe(false);
    pass(node, 50);
    expect(node.core.mayTakeEarly(lease, node.now)).toBe(true);
  });

  it("extends its timeout after a healthy primary was silent for long, and shortens it again over time", () => {
    const node = follower();
    const lease = promised(["a", "b", "c"]);
    const hear = () => node.heartbeat("b", 5, { until: node.now + 800, forMs: PROMISE_MS });
    const isReplacedAfter = (ms: number) => {
      hear();
      pass(node, ms - 50);
      const isTooSoon = node.core.mayTakeEarly(lease, node.now);
      pass(node, 50);
      return !isTooSoon && node.core.mayTakeEarly(lease, node.now);
    };
    pass(node, 50);
    hear();
    pass(node, 900);
    expect(isReplacedAfter(1350)).toBe(true);
    // This node itself got no CPU time, so the silence says nothing about the primary.
    node.now += 4000;
    node.step({ type: "tick" });
    expect(isReplacedAfter(1350)).toBe(true);
    hear();
    node.now += 600_001;
    node.step({ type: "tick" });
    pass(node, 50);
    expect(isReplacedAfter(1000)).toBe(true);
  });

  it("delays its takeover while another member still hears the primary", () => {
    const node = follower();
    const report = { type: "report", dataId: "D", epochSeen: 5, isComplete: true, isLeading: false } as const;
    const hear = () => node.receive("c", { ...report, last: { epoch: 4, index: 10 }, inSync: undefined, heardMs: 50 });
    pass(node, PROMISE_MS + 100);
    hear();
    expect(node.core.mayTakeEarly(promised(["a", "b", "c"]), node.now)).toBe(false);
    pass(node, 1300);
    hear();
    expect(node.core.mayTakeEarly(promised(["a", "b", "c"]), node.now)).toBe(true);
  });
});

describe("a primary that has stepped down but can't release the Lease", () => {
  const last = { epoch: 4, index: 10 };
  const report = { type: "report", dataId: "D", epochSeen: 5, isComplete: true, isLeading: false, last } as const;

  it.each([true, false])("is replaced at once, with fast failover (%s) or without", (fastFailover) => {
    const node = new Stepper({ config: { ...FAST, fastFailover } });
    node.now = 10_000;
    node.probe("b", 5);
    node.heartbeat("b", 5, { until: node.now + 800, forMs: PROMISE_MS });
    const lease = recordOf(5, ["a", "b", "c"], "b");
    expect(node.core.isPrimarySilent(node.now)).toBe(false);
    expect(node.core.mayTakeEarly(lease, node.now)).toBe(false);
    node.receive("b", { ...report, inSync: undefined, endedEpoch: 5 });
    expect(node.core.isPrimarySilent(node.now)).toBe(true);
    expect(node.core.mayTakeEarly(lease, node.now)).toBe(true);
    expect(node.core.candidacy(lease, node.now)).toMatchObject({ epochAbove: 5 });
    expect(node.core.mayTakeEarly({ ...lease, epoch: 6 }, node.now)).toBe(false);
  });

  it("announces the end of its epoch to all other members, but never while it still leads", () => {
    const node = new Stepper({ config: FAST });
    const told = () => node.step({ type: "ended", epoch: 5 }).sends.map(({ to, message }) => [to, message]);
    node.lead(5, ["a", "b"]);
    expect(told()).toEqual([]);
    node.core.beginLeaseRelease();
    node.termLeftMs = 0;
    node.step({ type: "election", observed: recordOf(5, ["a", "b"], "a"), termEpoch: undefined });
    expect(told()).toEqual(["b", "c"].map((to) => [to, expect.objectContaining({ type: "report", endedEpoch: 5 })]));
  });
});

describe("a replica's promise not to take the Lease", () => {
  it("ends when the Lease is released in the promise's epoch, but not in another epoch", () => {
    const free = promised(["a", "b"], { holder: undefined });
    const answer = (epoch: number) => {
      const node = follower();
      return node.core.candidacy({ ...free, epoch }, node.now);
    };
    expect(answer(5)).toEqual({ epochAbove: 5 });
    expect(answer(6)).toMatchObject({ retryMs: PROMISE_MS });
  });

  it("may date from before a restart, so a new process waits as long as a promise lasts", () => {
    const node = new Stepper({ config: FAST });
    node.now = 900;
    const free = promised(["a", "b"], { holder: undefined });
    expect(node.core.candidacy(free, node.now)).toMatchObject({
      abstain: expect.stringMatching(/promised/),
      retryMs: 101,
    });
    expect(node.core.candidacy(promised(["a"], { holder: undefined }), node.now)).toEqual({ epochAbove: 4 });
  });

  it("is withheld while the replica may be taking the Lease, and if given later, delays its own term", () => {
    const node = follower();
    node.now += PROMISE_MS;
    node.core.candidacy(promised(["a", "b"]), node.now);
    const ask = () => confirms(node.heartbeat("b", 5, { until: 77, forMs: PROMISE_MS }));
    expect(ask()).toEqual([0]);
    node.now += PROMISE_MS / 2;
    expect(ask()).toEqual([77]);
    node.termLeftMs = 5000;
    const won = { type: "election", observed: promised(["a", "b"], { holder: "a", epoch: 6 }), termEpoch: 6 } as const;
    node.step(won);
    expect(node.core.isLeading).toBe(false);
    expect(ask()).toEqual([0]);
    node.now += PROMISE_MS;
    node.step({ type: "tick" });
    expect(node.core.leadingEpoch).toBe(6);
  });
});

describe("a primary with fast failover", () => {
  /** `a` leads epoch 5 with `b`, and has committed its opening entry. */
  function primary(keepsPromises: boolean): Stepper {
    const node = new Stepper({ config: { ...FAST, timing: { ...FAST.timing, maxBusyMs: 10_000 } } });
    node.now = 10_000;
    node.lead(5, ["a", "b"]);
    node.step({ type: "durable", index: 11 });
    node.state("b", 5, 10, { keepsPromises });
    node.step({ type: "entries-sent", to: "b", session: 1, through: 11, sizeBytes: 1, isSent: true });
    node.ack("b", 5, 11, { confirms: node.now + 800 });
    return node;
  }
  const canRead = (node: Stepper) => node.core.canRead({ now: node.now, termLeftMs: node.termLeftMs }, 11);

  it("pauses reads but keeps leading when a replica's recorded promise not to take the Lease expires", () => {
    const node = primary(true);
    const { record } = node.step({ type: "tick" });
    expect(record).toEqual({ ...proofAt(11), ...setOf(5, ["a", "b"], 1), isPromised: true });
    node.step({ type: "recorded", version: 1, isWritten: true });
    expect(canRead(node)).toBe(true);
    node.now += 800;
    expect(canRead(node)).toBe(false);
    node.step({ type: "tick" });
    expect(node.core.isLeading).toBe(true);
    node.ack("b", 5, 11, { confirms: node.now + 800 });
    expect(canRead(node)).toBe(true);
  });

  it("bases reads on its Lease term while a replica is too busy to renew its promise not to take the Lease", () => {
    const node = primary(true);
    node.step({ type: "tick" });
    node.step({ type: "recorded", version: 1, isWritten: true });
    const records = [];
    for (let i = 0; i < 9; i++) {
      node.now += 100;
      records.push(node.step({ type: "busy", id: "b" }).record, node.step({ type: "tick" }).record);
    }
    expect(records.filter(Boolean)).toEqual([{ ...proofAt(11), ...setOf(5, ["a", "b"], 2) }]);
    expect(canRead(node)).toBe(false);
    node.step({ type: "recorded", version: 2, isWritten: true });
    expect(canRead(node)).toBe(true);
    const record = node.ack("b", 5, 11, { confirms: node.now + 800 }).record ?? node.step({ type: "tick" }).record;
    expect(record).toEqual({ ...proofAt(11), ...setOf(5, ["a", "b"], 3), isPromised: true });
  });

  it("bases reads on its Lease term while the replicas' promises keep lapsing, until they hold again", () => {
    const node = primary(true);
    node.step({ type: "tick" });
    node.step({ type: "recorded", version: 1, isWritten: true });
    const lapse = () => {
      pass(node, 900);
      return node.ack("b", 5, 11, { confirms: node.now + 800 });
    };
    for (let i = 0; i < 8; i++) lapse();
    expect(node.step({ type: "tick" }).record).toBeUndefined();
    lapse();
    expect(node.step({ type: "tick" }).record).toEqual({ ...proofAt(11), ...setOf(5, ["a", "b"], 2) });
    pass(node, 850);
    expect(canRead(node)).toBe(false);
    node.step({ type: "recorded", version: 2, isWritten: true });
    expect(canRead(node)).toBe(true);
    for (let i = 0; i < 90; i++) {
      pass(node, 700);
      node.ack("b", 5, 11, { confirms: node.now + 800 });
    }
    node.step({ type: "recorded", version: 3, isWritten: true });
    pass(node, 850);
    expect(canRead(node)).toBe(false);
  });

  it("needs the replicas' promises for reads even if recording them in the Lease may have failed", () => {
    const node = primary(true);
    node.step({ type: "tick" });
    node.step({ type: "recorded", version: 1, isWritten: false });
    node.now += 800;
    expect(canRead(node)).toBe(false);
  });

  it("bases reads on its Lease term while a member of an earlier version is in sync", () => {
    const node = primary(false);
    expect(node.step({ type: "tick" }).record).toBeUndefined();
    node.now += 800;
    expect(canRead(node)).toBe(true);
    node.termLeftMs = 0;
    expect(canRead(node)).toBe(false);
  });

  it("retakes a Lease that was rolled back, once it has asked the other members", () => {
    const node = primary(true);
    const lease = { ...recordOf(5, ["a", "b"]), renewal: 7 };
    node.step({ type: "lease", observed: lease, shouldPersist: false });
    node.step({ type: "election", observed: { ...lease, renewal: 3 }, termEpoch: undefined });
    node.termLeftMs = 0;
    expect(node.core.candidacy({ ...lease, renewal: 3 }, node.now)).toHaveProperty("abstain");
    node.now += 200;
    expect(node.step({ type: "tick" }).sends).toContainEqual({ to: "b", message: { type: "ask" } });
    const { dataId, isComplete } = META;
    const last = { epoch: 5, index: 11 };
    node.receive("b", { type: "report", dataId, isComplete, epochSeen: 5, last, isLeading: false, inSync: undefined });
    expect(node.core.candidacy({ ...lease, renewal: 3 }, node.now)).toMatchObject({ epochAbove: 5 });
  });

  it("overwrites a rolled-back Lease only if the replicas' promises have held since its last write", () => {
    const node = primary(true);
    node.step({ type: "tick" });
    node.step({ type: "recorded", version: 1, isWritten: true });
    node.now += 500;
    node.ack("b", 5, 11, { confirms: node.now + 800 });
    expect(node.core.isUndisputed(400, node.now)).toBe(true);
    expect(node.core.isUndisputed(600, node.now)).toBe(false);
    node.now += 900;
    node.ack("b", 5, 11, { confirms: node.now + 800 });
    expect(node.core.isUndisputed(100, node.now)).toBe(false);
  });
});

it.each([
  ["takes the Lease that its primary has released", { commit: 10, epoch: 5 }, false],
  ["waits if it has not caught up", { commit: 11, epoch: 5 }, true],
  ["waits if another epoch's Lease was released", { commit: 10, epoch: 6 }, true],
])("a process that has just started %s", (_, { commit, epoch }, isBound) => {
  const node = new Stepper({ config: { fastFailover: true } });
  node.now = 100;
  node.probe("b", 5);
  node.append("b", 5, { epoch: 4, index: 10 }, 0);
  node.heartbeat("b", 5, { commit, until: 1, forMs: 1 });
  const released = { ...recordOf(epoch, ["a", "b"]), holder: undefined };
  expect(node.core.candidacy(released, 110)).toMatchObject(
    isBound ? { abstain: "this replica promised the primary to wait" } : { epochAbove: 5 },
  );
});
