/** Tests when a primary commits, keeps its authority and changes the in-sync set, case by case. */
import { describe, expect, it } from "vitest";
import { Core } from "../src/core/core.ts";
import type { Meta } from "../src/core/types.ts";
import { DEFAULT_TIMING } from "../src/options.ts";
import { CONFIG, proofAt, recordOf, Stepper } from "./support/core.ts";

/** `a` leads epoch 5 of a, b and c. Its opening entry, 11, is durable here and has been sent to the others. */
function leading(members: readonly string[] = ["a", "b", "c"], given: ConstructorParameters<typeof Stepper>[0] = {}) {
  const node = new Stepper(given);
  node.lead(5, members);
  for (const id of ["b", "c"]) node.connect(id, 5);
  node.step({ type: "durable", index: 11 });
  return node;
}

/** The same, after the opening entry was committed. */
function opened(members?: readonly string[], given?: ConstructorParameters<typeof Stepper>[0]): Stepper {
  const node = leading(members, given);
  for (const id of ["b", "c"]) node.ack(id, 5, 11);
  return node;
}

/** Lets time pass, with the ticks of a running process. */
function pass(node: Stepper, ms: number): void {
  for (const end = node.now + ms; node.now < end;) {
    node.now = Math.min(end, node.now + 50);
    node.step({ type: "tick" });
  }
}

const canReadAt = (node: Stepper): boolean => node.core.canRead({ now: node.now, termLeftMs: node.termLeftMs }, 11);

describe("a commit", () => {
  it("waits for every in-sync replica and for the primary's own disk", () => {
    const node = leading();
    expect(node.ack("b", 5, 11).applyTo).toBeUndefined();
    expect(node.ack("c", 5, 11).applyTo).toBe(11);
    node.step({ type: "propose", count: 1 });
    for (const id of ["b", "c"]) expect(node.ack(id, 5, 12).applyTo).toBeUndefined();
    expect(node.step({ type: "durable", index: 12 }).applyTo).toBe(12);
  });

  it("of an older epoch's entries waits for the first entry of the current epoch", () => {
    const node = leading();
    for (const id of ["b", "c"]) expect(node.ack(id, 5, 10).applyTo).toBeUndefined();
    expect(node.core.isEpochCommitted).toBe(false);
  });

  it("needs minInSync members in the in-sync set", () => {
    const node = leading(["a"], { config: { minInSync: 2 } });
    for (const id of ["b", "c"]) node.ack(id, 5, 11);
    expect(node.core.isEpochCommitted).toBe(false);
  });

  it("ignores acknowledgements of another epoch, of an older session, or beyond the end of the log", () => {
    const node = leading(["a", "b"]);
    expect(node.ack("b", 4, 11).applyTo).toBeUndefined();
    expect(node.ack("b", 5, 11, { session: 0 }).applyTo).toBeUndefined();
    expect(node.ack("b", 5, 1000).applyTo).toBe(11);
    node.step({ type: "propose", count: 1 });
    expect(node.step({ type: "durable", index: 12 }).applyTo).toBeUndefined();
  });

  it("ignores what a replica acknowledged before it reconnected", () => {
    const node = opened(["a", "b"]);
    node.step({ type: "propose", count: 1 });
    node.ack("b", 5, 12);
    node.step({ type: "peer-up", id: "b" });
    expect(node.step({ type: "durable", index: 12 }).applyTo).toBeUndefined();
  });
});

describe("a first boot", () => {
  const blank: Meta = { dataId: undefined, freshDataId: "D", epochSeen: 0, isComplete: false, inSync: undefined };
  const at = { now: 1000, termLeftMs: 5000 };
  const boot = (meta: Meta, last: number): Core => {
    const restored = {
      meta,
      base: { epoch: 0, index: 0 },
      runs: last > 0 ? [{ epoch: 1, first: 1 }] : [],
      last,
      applied: 0,
    };
    return new Core(CONFIG, restored, 1);
  };
  const lead = (core: Core, epoch: number) =>
    core.step({ type: "election", observed: recordOf(epoch, ["a"]), termEpoch: epoch }, at);

  it("stores the cluster id only once its first entry is durable, and starts over after an earlier crash", () => {
    const { meta } = lead(boot(blank, 0), 1);
    expect(meta).toEqual({ ...blank, epochSeen: 1, named: { histories: [], epochSeen: 1, takenIn: 1 } });
    for (const last of [0, 1, 3]) {
      const again = boot(meta as Meta, last);
      expect(again.candidacy(recordOf(1, ["a"], "someone"), 1000)).toMatchObject({ epochAbove: 1 });
      lead(again, 2);
      const opened = again.step({ type: "durable", index: last + 1 }, at);
      expect(opened).toMatchObject({ meta: { dataId: "D", isComplete: true }, applyTo: last + 1 });
    }
  });

  it("is not resumed if the in-sync set has another member, or the Lease has another cluster id", () => {
    for (const meta of [blank, { ...blank, freshDataId: "E" }]) {
      const members = meta === blank ? ["a", "b"] : ["a"];
      expect(boot(meta, 0).candidacy(recordOf(1, members), 1000)).toEqual({
        abstain: expect.stringMatching(/this disk is empty/),
      });
    }
  });
});

describe("a primary's leadership", () => {
  it("allows reads only while it holds the Lease, and once the epoch's first entry is committed and applied", () => {
    const node = leading(["a", "b"]);
    const at = { now: node.now, termLeftMs: 5000 };
    expect(node.core.canRead(at, 10)).toBe(false);
    node.ack("b", 5, 11);
    expect(node.core.canRead(at, 11)).toBe(true);
    expect(node.core.canRead(at, 10)).toBe(false);
    expect(node.core.canRead({ ...at, termLeftMs: 0 }, 11)).toBe(false);
  });

  it("is lost at the next input after the term expires, before any entries are sent", () => {
    const node = opened();
    pass(node, 5000);
    node.termLeftMs = 0;
    expect(node.ack("b", 5, 11)).toMatchObject({ lost: "the term ended", feeds: [] });
  });

  it("begins only once the observed Lease shows this holder and this epoch", () => {
    const node = new Stepper();
    node.termLeftMs = 5000;
    node.step({ type: "election", observed: recordOf(5, ["a"], "b"), termEpoch: 5 });
    node.step({ type: "election", observed: recordOf(4, ["a"]), termEpoch: 5 });
    expect(node.core.isLeading).toBe(false);
    node.step({ type: "election", observed: recordOf(5, ["a"]), termEpoch: 5 });
    expect(node.core.isLeading).toBe(true);
  });

  it("does not carry over to a later term, since another member may have led in between", () => {
    const node = opened();
    const { lost } = node.step({ type: "election", observed: recordOf(7, ["a"]), termEpoch: 7 });
    expect(lost).toBe("the term ended");
  });

  it("outlasts the term in failsafe mode while all in-sync replicas confirm and nobody takes the Lease", () => {
    const node = opened();
    pass(node, 5000);
    const { now } = node;
    const confirms = now + 1600;
    node.ack("b", 5, 11, { confirms });
    expect(node.core.hasAuthority({ now, termLeftMs: 0 })).toBe(false);
    node.ack("c", 5, 11, { confirms });
    node.ack("c", 5, 11, { confirms: now });
    const canRead = (ms: number) => node.core.canRead({ now: now + ms, termLeftMs: 0 }, 11);
    expect([0, 1599, 1600].map(canRead)).toEqual([true, true, false]);
    node.termLeftMs = 0;
    node.step({ type: "election", observed: recordOf(6, ["a", "b"], "b"), termEpoch: undefined });
    expect(node.core.isLeading).toBe(false);
  });

  it("survives a brief lapse of confirmations: reads wait, and the replicas are asked again", () => {
    const node = opened();
    pass(node, 5000);
    const confirmAll = () => ["b", "c"].map((id) => node.ack(id, 5, 11, { confirms: node.now + 1600 }));
    confirmAll();
    node.termLeftMs = 0;
    pass(node, 2000);
    expect([node.core.isLeading, canReadAt(node)]).toEqual([true, false]);
    confirmAll();
    expect(canReadAt(node)).toBe(true);
    // This node gets no CPU time, for longer than any confirmation lasts.
    node.now += 60_000;
    expect(canReadAt(node)).toBe(false);
    const { lost, sends } = node.step({ type: "tick" });
    expect([lost, sends.filter(({ message }) => message.type === "heartbeat").length]).toEqual([undefined, 2]);
    confirmAll();
    expect(canReadAt(node)).toBe(true);
    pass(node, 3700);
    expect(node.core.isLeading).toBe(false);
  });

  it("ends in async mode as soon as the replicas' last confirmation expires", () => {
    const node = opened(["a", "b"], { config: { mode: "async" } });
    node.ack("b", 5, 11, { confirms: node.now + 1600 });
    node.termLeftMs = 0;
    pass(node, 1599);
    expect(node.core.isLeading).toBe(true);
    pass(node, 1);
    expect(node.core.isLeading).toBe(false);
  });

  it("is to be confirmed by all replicas: each heartbeat asks them not to take the Lease for one term", () => {
    const node = opened();
    node.now += 1000;
    const asked = node
      .step({ type: "tick" })
      .sends.flatMap(({ to, message }) => (message.type === "heartbeat" ? [{ to, ...message.confirm }] : []));
    // Members promise for longer than the primary counts on, because clocks may run at different rates.
    const confirm = { forMs: 6250, until: node.now + 5000 };
    expect(asked).toEqual(["b", "c"].map((to) => ({ to, ...confirm })));
  });

  it("ends with the term once the primary releases the Lease, despite the replicas' confirmations", () => {
    const node = opened();
    for (const id of ["b", "c"]) node.ack(id, 5, 11, { confirms: node.now + 1600 });
    node.core.beginLeaseRelease();
    expect(node.core.canRead({ now: node.now, termLeftMs: 1 }, 11)).toBe(true);
    expect(node.core.canRead({ now: node.now, termLeftMs: 0 }, 11)).toBe(false);
  });

  it("is given up when a member has seen a newer epoch", () => {
    const node = opened();
    const { lost, stepDown } = node.receive("b", { type: "refuse", reason: "epoch", epoch: 6 });
    expect([lost, stepDown?.reason]).toEqual(["b has seen epoch 6", "b has seen epoch 6"]);
  });

  it.each<[string, number, Parameters<typeof recordOf>[1], ConstructorParameters<typeof Stepper>[0]]>([
    ["whose epoch this node has already seen", 4, ["a"], {}],
    ["whose in-sync set excludes this node", 5, ["b"], {}],
    ["with another cluster id", 5, ["a"], { meta: { dataId: "E" } }],
    ["while this node's disk is incomplete", 5, ["a"], { meta: { isComplete: false } }],
  ])("is not assumed from a Lease %s", (_, epoch, members, given) => {
    const node = new Stepper(given);
    node.lead(epoch, members);
    expect(node.core.isLeading).toBe(false);
  });
});

describe("a replica", () => {
  it("is sent the log after the common prefix, once it has answered the current session's probe", () => {
    const node = new Stepper();
    node.lead(5, ["a", "b"]);
    expect(node.state("b", 4, 8).feeds).toEqual([]);
    expect(node.state("b", 5, 8, { session: 0 }).feeds).toEqual([]);
    expect(node.state("b", 5, 8).feeds).toMatchObject([{ to: "b", after: { epoch: 4, index: 8 }, through: 11 }]);
  });

  it("is not counted as having received entries that were sent in an older replication session", () => {
    const node = opened(["a", "b"]);
    node.step({ type: "peer-up", id: "b" });
    expect(node.state("b", 5, 11, { session: 2 }).feeds).toHaveLength(1);
    node.step({ type: "entries-sent", to: "b", session: 1, through: 11, sizeBytes: 1, isSent: true });
    expect(node.step({ type: "propose", count: 1 }).feeds.filter(({ to }) => to === "b")).toEqual([]);
  });

  it("is probed again after replicaTimeoutMs if it keeps acknowledging in an older session", () => {
    const node = opened(["a", "b"]);
    const probes = () =>
      node.ack("b", 5, 11, { session: 0 }).sends.filter(({ message }) => message.type === "probe").length;
    expect(probes()).toBe(0);
    pass(node, DEFAULT_TIMING.replicaTimeoutMs + 1);
    expect(probes()).toBe(1);
  });

  it("is sent a snapshot if it has applied entries beyond the common prefix of both logs", () => {
    const node = new Stepper();
    node.lead(5, ["a", "b"]);
    expect(node.state("b", 5, 12, { applied: 11 })).toMatchObject({ feeds: [], snapshots: [{ to: "b" }] });
  });
});

describe("the log after a snapshot", () => {
  /** `b` has installed a snapshot of entry 11, and 100 entries were written meanwhile. */
  function copied(isInstalled = true): Stepper {
    const node = new Stepper();
    node.lead(5, ["a"]);
    node.step({ type: "durable", index: 11 });
    expect(node.state("b", 5, 12, { applied: 12 }).snapshots).toHaveLength(1);
    node.step({ type: "propose", count: 100 });
    node.step({ type: "durable", index: 111 });
    expect(node.core.neededAfter).toBe(11);
    node.step({ type: "snapshot-sent", to: "b", session: 1, isInstalled });
    return node;
  }

  it("is kept until the replica has caught up", () => {
    const node = copied();
    expect(node.core.neededAfter).toBe(11);
    node.connect("b", 5);
    node.ack("b", 5, 60);
    expect(node.core.neededAfter).toBe(60);
    node.ack("b", 5, 111);
    expect(node.core.neededAfter).toBe(Infinity);
  });

  it("is not kept for a replica that falls twice as far behind, or did not install the snapshot", () => {
    const node = copied();
    node.step({ type: "propose", count: 100 });
    expect(node.core.neededAfter).toBe(11);
    node.step({ type: "propose", count: 1 });
    expect([node.core.neededAfter, copied(false).core.neededAfter]).toEqual([Infinity, Infinity]);
  });
});

it("the primary's status shows each replica's commandsVersion, or 0 if the replica sends none", () => {
  const replica = new Stepper({ config: { commandsVersion: 3 } });
  expect(replica.probe("b", 6).sends).toMatchObject([{ message: { type: "state", commandsVersion: 3 } }]);
  const node = new Stepper();
  node.lead(5, ["a", "b", "c"]);
  const known = () => node.core.status(node.now).replicas.map(({ id, commandsVersion }) => [id, commandsVersion]);
  const shape = { base: { epoch: 0, index: 0 }, runs: [{ epoch: 4, first: 1 }], last: 10 };
  const state = { type: "state", epoch: 5, session: 1, shape, applied: 0, isLeaving: false } as const;
  node.receive("b", { ...state, commandsVersion: 3 });
  node.receive("c", state);
  expect(known()).toEqual([
    ["b", 3],
    ["c", 0],
  ]);
});

it.each([
  ["limits the group's version while the replica is in sync", ["a", "b", "c"], 1],
  ["is ignored if the replica is not in sync", ["a", "b"], 3],
])("the commands version of a replica that has lost its connection %s", (_, members, lowest) => {
  const node = new Stepper();
  node.lead(5, members);
  const shape = { base: { epoch: 0, index: 0 }, runs: [{ epoch: 4, first: 1 }], last: 10 };
  const state = { type: "state", epoch: 5, session: 1, shape, applied: 0, isLeaving: false } as const;
  node.receive("b", { ...state, commandsVersion: 3 });
  node.receive("c", { ...state, commandsVersion: 1 });
  expect(node.core.commandsVersion).toBe(1);
  node.step({ type: "peer-down", id: "c" });
  expect(node.core.commandsVersion).toBe(lowest);
});

describe("a switchover", () => {
  it("waits until a successor that has just started trusts its disk", () => {
    const node = opened();
    node.ack("b", 5, 11, { isComplete: false });
    expect(node.step({ type: "handover", to: "b" })).toMatchObject({ stepDown: undefined, handoverFailed: undefined });
    expect(node.ack("b", 5, 11).stepDown).toEqual({ reason: "switchover", to: "b" });
  });

  it("waits until everything is committed, and the successor has it", () => {
    const node = opened();
    node.step({ type: "propose", count: 1 });
    expect(node.step({ type: "handover", to: "b" })).toMatchObject({ stepDown: undefined, handoverFailed: undefined });
    expect(node.ack("b", 5, 12).stepDown).toBeUndefined();
    node.ack("c", 5, 12);
    expect(node.step({ type: "durable", index: 12 }).stepDown).toEqual({ reason: "switchover", to: "b" });
  });
});

describe("a switchover in async mode", () => {
  it("waits until the successor has all entries, although commits do not wait for it", () => {
    const node = opened(["a", "b", "c"], { config: { mode: "async" } });
    node.step({ type: "propose", count: 1 });
    expect(node.step({ type: "durable", index: 12 }).applyTo).toBe(12);
    expect(node.step({ type: "handover", to: "b" }).stepDown).toBeUndefined();
    expect(node.ack("b", 5, 12).stepDown).toEqual({ reason: "switchover", to: "b" });
  });
});

describe("the in-sync set", () => {
  /** `c` has become silent, and the primary has asked for the write that removes it from the record. */
  function shrinking() {
    const node = opened();
    node.step({ type: "peer-down", id: "c" });
    node.step({ type: "propose", count: 1 });
    node.step({ type: "durable", index: 12 });
    node.now += 300;
    const { record, backgroundMeta: note } = node.step({ type: "tick" });
    expect(record).toMatchObject({ members: ["a", "b"] });
    // A member that finds no record asks the last known members. Until the write is done, these are the members of both
    // sets.
    expect(note?.inSync?.members).toEqual(["a", "b", "c"]);
    node.ack("b", 5, 12);
    return { node, version: record?.version as number };
  }

  it("stops holding commits for a removed member only once the removal is written to the Lease", () => {
    const { node, version } = shrinking();
    expect(node.step({ type: "recorded", version: version + 1, isWritten: true }).applyTo).toBeUndefined();
    expect(node.step({ type: "recorded", version, isWritten: true }).applyTo).toBe(12);
  });

  it("is rewritten if a Lease update's outcome is unknown, and commits still wait for the removed member", () => {
    const { node, version } = shrinking();
    const { applyTo, record } = node.step({ type: "recorded", version, isWritten: false });
    expect(applyTo).toBeUndefined();
    expect(record?.version).toBeGreaterThan(version);
    expect(node.step({ type: "recorded", version, isWritten: true }).applyTo).toBeUndefined();
    expect(node.step({ type: "recorded", version: record?.version as number, isWritten: true }).applyTo).toBe(12);
  });

  it("is written to the Lease again if somebody replaces it with an older one, or removes it", () => {
    const { node, version } = shrinking();
    const see = (annotations: Readonly<Record<string, string>>) => {
      node.step({ type: "election", observed: { holder: "a", epoch: 5, annotations }, termEpoch: 5 });
      return node.step({ type: "tick" }).record;
    };
    const members = ["a", "b"];
    const present = { "in-sync": JSON.stringify({ dataId: "D", epoch: 5, version, members }) };
    expect(see(present)).toBeUndefined();
    node.step({ type: "recorded", version, isWritten: true });
    expect(see(present)).toBeUndefined();
    expect(see(recordOf(4, ["a", "b", "c"]).annotations)).toEqual({
      ...proofAt(12),
      epoch: 5,
      version: version + 1,
      members,
    });
    node.step({ type: "recorded", version: version + 1, isWritten: true });
    expect(see({})).toEqual({ ...proofAt(12), epoch: 5, version: version + 2, members });
  });

  it("adds a member that has every commit, and waits for it even before the Lease is updated", () => {
    const node = new Stepper();
    node.lead(5, ["a"]);
    node.step({ type: "durable", index: 11 });
    node.connect("b", 5);
    node.ack("b", 5, 10);
    node.step({ type: "propose", count: 1 });
    expect(node.step({ type: "tick" }).record).toBeUndefined();
    expect(node.step({ type: "durable", index: 12 }).applyTo).toBeUndefined();
    const { applyTo, record } = node.ack("b", 5, 12);
    expect([applyTo, record?.members]).toEqual([12, ["a", "b"]]);
    node.step({ type: "propose", count: 1 });
    expect(node.step({ type: "durable", index: 13 }).applyTo).toBeUndefined();
    node.step({ type: "recorded", version: record?.version as number, isWritten: false });
    expect(node.step({ type: "tick" }).applyTo).toBeUndefined();
    expect(node.ack("b", 5, 13).applyTo).toBe(13);
  });

  it("adds no member that lacks the epoch's first entry, and so may lack an earlier primary's commits", () => {
    const node = new Stepper();
    node.lead(5, ["a", "c"]);
    node.step({ type: "durable", index: 11 });
    node.connect("b", 5, 8);
    node.ack("b", 5, 8);
    expect(node.step({ type: "tick" }).record).toBeUndefined();
    expect(node.ack("b", 5, 10).record).toBeUndefined();
    expect(node.ack("b", 5, 11).record?.members).toEqual(["a", "c", "b"]);
  });

  it("lets commits go on while a joining member is slow to catch up, and then waits for the rest", () => {
    const node = new Stepper();
    const write = (count: number) => {
      node.step({ type: "propose", count });
      const { last } = node.core;
      node.step({ type: "durable", index: last });
      for (const to of ["b", "c"])
        node.step({ type: "entries-sent", to, session: 1, through: last, sizeBytes: 1, isSent: true });
      return node.ack("c", 5, last).applyTo;
    };
    const crawlFrom = (index: number) => {
      for (let n = 0; n < 15; n++) {
        node.ack("b", 5, index + n);
        node.ack("c", 5, node.core.last);
        pass(node, 100);
      }
    };
    node.lead(5, ["a", "c"]);
    node.connect("c", 5);
    expect(write(89)).toBe(100);
    node.connect("b", 5);
    crawlFrom(10);
    expect(write(50)).toBe(150);
    crawlFrom(100);
    expect(write(1)).toBeUndefined();
    expect(node.ack("b", 5, 151)).toMatchObject({ applyTo: 151, record: { members: ["a", "c", "b"] } });
  });

  it("stops waiting for a joining member in failsafe mode, where the Lease can't be written", () => {
    const node = new Stepper();
    node.lead(5, ["a"]);
    node.step({ type: "durable", index: 11 });
    node.connect("b", 5);
    node.ack("b", 5, 10);
    node.step({ type: "tick" });
    node.ack("b", 5, 10, { confirms: node.now + 1600 });
    node.step({ type: "propose", count: 1 });
    expect(node.step({ type: "durable", index: 12 }).applyTo).toBeUndefined();
    node.termLeftMs = 0;
    expect(node.step({ type: "tick" })).toMatchObject({ lost: undefined, applyTo: 12 });
  });

  it("adds no member whose disk is not yet complete", () => {
    const node = new Stepper();
    node.lead(5, ["a"]);
    node.step({ type: "durable", index: 11 });
    node.connect("b", 5);
    node.ack("b", 5, 11, { isComplete: false });
    expect(node.step({ type: "tick" }).record).toBeUndefined();
    expect(node.ack("b", 5, 11).record).toBeUndefined();
    expect(node.step({ type: "tick" }).record).toMatchObject({ members: ["a", "b"] });
  });

  it("excludes a member with another cluster's data, until that disk was emptied", () => {
    const node = new Stepper();
    node.lead(5, ["a"]);
    node.step({ type: "durable", index: 11 });
    node.receive("b", { type: "refuse", reason: "foreign", epoch: 9 });
    node.connect("c", 5);
    node.receive("c", { type: "refuse", reason: "foreign", epoch: 9 });
    expect(node.ack("c", 5, 11).record).toBeUndefined();
    node.connect("b", 5, 0);
    node.ack("b", 5, 11);
    expect(node.step({ type: "tick" }).record).toMatchObject({ members: ["a", "b"] });
  });

  it("warns of such a member once, although it also refuses heartbeats", () => {
    const node = new Stepper();
    node.lead(5, ["a"]);
    const warnings = ["foreign", "unprobed", "foreign"].flatMap(
      (reason) => node.receive("b", { type: "refuse", reason, epoch: 1 }).warnings,
    );
    expect(warnings).toEqual(["b holds another cluster's data and is left out"]);
  });
});

it("commits stop waiting for a replica that died while the write that added it failed", () => {
  const node = opened(["a", "b"]);
  const adding = node.step({ type: "tick" }).record;
  expect(adding?.members).toEqual(["a", "b", "c"]);
  node.step({ type: "peer-down", id: "c" });
  node.step({ type: "propose", count: 1 });
  node.step({ type: "durable", index: 12 });
  node.ack("b", 5, 12);
  const { record } = node.step({ type: "recorded", version: adding.version, isWritten: false });
  expect(record?.members).toEqual(["a", "b"]);
  expect(node.step({ type: "recorded", version: record.version, isWritten: true }).applyTo).toBe(12);
});
