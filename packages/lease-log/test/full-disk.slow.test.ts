/**
 * Tests a replica whose disk is full. Commits do not wait for it long, and it returns with a copy of the state once
 * that fits.
 */
import { until } from "@coracle/testing";
import { afterEach, describe, expect, it } from "vitest";
import { Stepper, setOf } from "./support/core.ts";
import { Group } from "./support/group.ts";

/** Node `a` follows `b`, which has committed 20 entries. Node `a` has the first 10 of them. */
function behind({ members = ["b", "c"], isFull = true } = {}) {
  const node = new Stepper();
  node.probe("b", 5);
  node.step({ type: "disk", isFull });
  const heartbeat = () => {
    const confirm = { until: 0, forMs: 0 };
    const inSync = setOf(5, members);
    return node.receive("b", { type: "heartbeat", epoch: 5, commit: 20, openIndex: 11, inSync, echo: 0, confirm });
  };
  const asked = () =>
    heartbeat().sends.some(({ message }) => message.type === "state" && message.wantsSnapshot === true);
  return { node, asked };
}

describe("a replica with a full disk", () => {
  it("asks for a snapshot after 2 s without a durable write, and then appends no more entries", () => {
    const { node, asked } = behind();
    node.append("b", 5, { epoch: 4, index: 10 }, 1);
    expect(asked()).toBe(false);
    node.now += 1999;
    expect(asked()).toBe(false);
    node.step({ type: "durable", index: 11 });
    node.now += 1999;
    expect(asked()).toBe(false);
    node.now += 1;
    expect(asked()).toBe(true);
    expect(node.append("b", 5, { epoch: 5, index: 11 }, 1).append).toBeUndefined();
    expect(node.step({ type: "snapshot-offered", from: "b", epoch: 5 })).toMatchObject({
      install: true,
      meta: { isComplete: false },
    });
  });

  it.each([
    ["it is in sync", { members: ["a", "b"] }],
    ["the disk has free space again", { isFull: false }],
  ])("does not ask for a snapshot while %s", (_, given) => {
    const { node, asked } = behind(given);
    asked();
    node.now += 60_000;
    expect(asked()).toBe(false);
  });
});

describe("a primary", () => {
  const wants = (node: Stepper, session: number) => {
    const shape = { base: { epoch: 0, index: 0 }, runs: [{ epoch: 4, first: 1 }], last: 10 };
    const state = {
      type: "state",
      epoch: 5,
      session,
      shape,
      applied: 10,
      isLeaving: false,
      wantsSnapshot: true,
    } as const;
    return node.receive("c", state).snapshots.length;
  };

  it("offers a snapshot to a full, out-of-sync replica, with exponential backoff while it is declined", () => {
    const node = new Stepper();
    node.lead(5, ["a", "b"]);
    const offers: number[] = [];
    const begin = node.now;
    for (let session = 1; node.now < begin + 60_000; node.now += 50) {
      if (wants(node, session) === 0) continue;
      offers.push(node.now - begin);
      node.step({ type: "snapshot-sent", to: "c", session, isInstalled: false });
    }
    expect(offers).toEqual([0, 250, 750, 1750, 3750, 7750, 15_750, 30_750, 45_750]);
    node.step({ type: "peer-up", id: "c" });
    expect(wants(node, 2)).toBe(1);
  });

  it("offers no snapshot to a full replica that is in sync", () => {
    const node = new Stepper();
    node.lead(5, ["a", "c"]);
    expect(wants(node, 1)).toBe(0);
  });

  it.each([
    [true, 1000],
    [false, 5000],
  ])("removes a stalled replica from the in-sync set (disk full: %s) after %i ms", (isFull, timeoutMs) => {
    const node = new Stepper();
    node.lead(5, ["a", "b"]);
    node.connect("b", 5);
    node.step({ type: "durable", index: 11 });
    node.ack("b", 5, 11);
    node.step({ type: "propose", count: 1 });
    node.step({ type: "durable", index: 12 });
    node.step({ type: "entries-sent", to: "b", session: 1, through: 12, sizeBytes: 1, isSent: true });
    const begin = node.now;
    let dropped: number | undefined;
    for (; dropped === undefined && node.now < begin + 10_000; node.now += 50) {
      node.ack("b", 5, 11, { isFull });
      if (node.step({ type: "tick" }).record?.members.join() === "a") dropped = node.now - begin;
    }
    expect(dropped).toBe(timeoutMs);
  });
});

describe("a group", () => {
  let group: Group;
  afterEach(() => group.close());

  it("installs a snapshot on a replica once it fits its disk, and logs one error until then", async () => {
    const errors: string[] = [];
    let diskFull = 10;
    const nothing = () => {};
    const logger = {
      debug: nothing,
      info: nothing,
      warn: nothing,
      error: (_: object, text: string) => errors.push(text),
    };
    group = await Group.open(["a"], (id) =>
      id === "a" ? { isShort: () => true } : { hasRoomFor: (sizeBytes) => sizeBytes <= diskFull, logger },
    );
    const { log, machine } = await group.primaryWith(1);
    const snapshot = machine.snapshot.bind(machine);
    let offers = 0;
    machine.snapshot = async () => {
      offers++;
      return { ...(await snapshot()), sizeBytes: 11 };
    };
    // If the disk has little room, the log is cut, so a new member needs the state.
    for (let i = 0; i < 3; i++) await log.propose(Buffer.alloc(1 << 20, 65));
    await until(() => log.sizeBytes < 1 << 20, "a short log");
    const replica = await group.start("b");
    await until(() => offers === 3, "three offers");
    expect(replica.machine.list).toEqual([]);
    expect(errors).toEqual([expect.stringMatching(/too small for the primary's data: enlarge it, or remove data/)]);
    diskFull = 11;
    await group.primaryWith(2);
    expect(replica.machine.list).toEqual(machine.list);
    expect(errors).toHaveLength(1);
  });
});
