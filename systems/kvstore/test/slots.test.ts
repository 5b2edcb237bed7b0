/** Hash slots, and single decisions about them. */
import { expect, it } from "vitest";
import { confirmationOf } from "../src/shards/confirm.ts";
import { latestClaims } from "../src/shards/map.ts";
import { type MoverPorts, SlotMover } from "../src/shards/mover.ts";
import { quotaOf } from "../src/shards/plan.ts";
import { progressOf } from "../src/shards/progress.ts";
import { applyChange, type Move, type ShardRecord } from "../src/shards/record.ts";
import { MAX_FROZEN_MS, MoveSender } from "../src/shards/sender.ts";
import { highestSlots, SLOTS, slotOf, without } from "../src/shards/slot.ts";
import { type ShardStatus, StatusTable } from "../src/shards/status.ts";

const slot = (key: string): number => slotOf(Buffer.from(key));

it("the slot hash has the check value of CRC-16/XMODEM", () => {
  expect(slot("123456789")).toBe(0x31c3);
});

it.each([
  ["{user1000}.following", "user1000"],
  ["foo{{bar}}zap", "{bar"],
  ["foo{bar}{zap}", "bar"],
])("the slot of %s is that of its hash tag", (key, tag) => {
  expect(slot(key)).toBe(slot(tag));
});

it("the whole key is hashed if its first braces are empty or not closed", () => {
  expect(new Set(["foo{}{bar}", "foo{bar", "bar", ""].map(slot)).size).toBe(4);
});

it("slot ranges can be subtracted, and their highest slots selected", () => {
  expect(
    without(
      [
        [0, 9],
        [20, 29],
      ],
      [
        [3, 4],
        [9, 21],
      ],
    ),
  ).toEqual([
    [0, 2],
    [5, 8],
    [22, 29],
  ]);
  expect(
    highestSlots(
      [
        [0, 9],
        [20, 29],
      ],
      12,
    ),
  ).toEqual([
    [8, 9],
    [20, 29],
  ]);
});

it.each([1, 3, 100])("the quotas of %i shards add up to all slots", (wanted) => {
  const quotas = Array.from({ length: wanted + 1 }, (_, shard) => quotaOf(shard, wanted));
  expect([quotas.reduce((sum, quota) => sum + quota), quotas.at(-1)]).toEqual([SLOTS, 0]);
});

const statusOf = (shard: number, record: ShardRecord | undefined): ShardStatus => ({
  ...{ shard, record, member: "m", term: "t", heardTerm: undefined },
  ...{ keys: 0, keysCopied: 0, failure: undefined, pausesMs: [] },
});

const joined = (shard: number): ShardRecord =>
  applyChange(undefined, { type: "join", storeId: "store", shard, incarnation: `${shard}` }) as ShardRecord;

it("a slot migration gives up after blocking writes for MAX_FROZEN_MS, even if the target makes progress", () => {
  const begun = applyChange(joined(0), { type: "begin", id: "m", version: 1, count: 10, to: 1, target: "1" });
  const endless = { isCaughtUp: true, isDrained: false, isBehind: false, isTooLarge: false, keys: 0 };
  let target = joined(1);
  const sender = new MoveSender(
    begun?.outgoing?.move as Move,
    { ...endless, next: () => Buffer.alloc(0), stop() {} },
    (message) => {
      if (message.type === "stage") target = applyChange(target, message) as ShardRecord;
    },
  );
  const verdicts = [0, 0.25, 0.5, 0.75, 1, 1.25].map(
    (share) => sender.step("frozen", statusOf(1, target), share * MAX_FROZEN_MS).kind,
  );
  expect(verdicts).toEqual(["wait", "wait", "wait", "wait", "wait", "overrun"]);
});

/** A copy of three batches from shard 0 to shard 1. */
function startMove() {
  const source = applyChange(joined(0), { type: "begin", id: "m", version: 1, count: 10, to: 1, target: "1" });
  const copy = { isCaughtUp: false, isDrained: false, isBehind: false, isTooLarge: false, keys: 0, stop() {} };
  const next = () => {
    copy.isCaughtUp = ++copy.keys >= 3;
    return Buffer.alloc(0);
  };
  return { source: source as ShardRecord, move: source?.outgoing?.move as Move, copy: Object.assign(copy, { next }) };
}

it("the sender keeps two batches in flight, resends both, and freezes slots only once all are stored", () => {
  const { move, copy } = startMove();
  const sent: number[] = [];
  const sender = new MoveSender(move, copy, (message) => message.type === "stage" && sent.push(message.batch));
  const step = (batches: number, now: number) => {
    const incoming = batches === 0 ? undefined : { move, batches, isSealed: false };
    return [sender.step("copying", statusOf(1, { ...joined(1), incoming }), now).kind, ...sent.splice(0)].join(" ");
  };
  expect([step(0, 0), step(0, 1), step(1, 2), step(1, 2000), step(2, 2001), step(3, 2002)]).toEqual([
    "wait 0 1",
    "wait",
    "wait 2",
    "wait 1 2",
    "wait",
    "freeze",
  ]);
});

it("a backlogged target defers incoming batches until the source has frozen its slots", () => {
  const { source, move } = startMove();
  const statuses = new StatusTable(() => 0);
  const record = applyChange(joined(1), { type: "stage", move, batch: 0, isLast: false });
  const committed: string[] = [];
  const mover = new SlotMover({
    ...{ shard: 1, statuses, now: () => 0, isCurrent: () => true, record: () => record, broadcast() {} },
    ...{ blockers: () => ({}), isBacklogged: () => true, countKeys: () => 0 },
    commit: ({ type }) => void committed.push(type),
  } as Partial<MoverPorts> as MoverPorts);
  statuses.hear(statusOf(0, source));
  mover.receive({ type: "stage", move, batch: 1, isLast: false });
  expect(committed).toEqual([]);
  statuses.hear(statusOf(0, applyChange(source, { type: "freeze", id: "m" })));
  mover.step();
  expect(committed).toEqual(["stage"]);
});

it("shard 0 is reported to have lost its data only if another shard has already joined", () => {
  const statuses = new StatusTable(() => 0);
  statuses.hear(statusOf(0, undefined));
  expect(progressOf("store", statuses, 1, [0]).waitsFor).toEqual([]);
  statuses.hear(statusOf(1, joined(1)));
  expect(progressOf("store", statuses, 1, [0]).waitsFor.join()).toMatch(/shard 0 has lost its data/);
});

it("a shard on the disks of another store is marked so", () => {
  const statuses = new StatusTable(() => 0);
  statuses.hear(statusOf(0, joined(0)));
  statuses.hear(statusOf(1, { ...joined(1), storeId: "other" }));
  expect(progressOf("store", statuses, 2, [0, 1]).shards.map(({ isForeign }) => isForeign)).toEqual([undefined, true]);
});

it("a shard 0 on old disks of another store is the foreign one, and not the shard that serves", () => {
  const statuses = new StatusTable(() => 0);
  const record = { ...joined(0), storeId: "other" };
  statuses.hear({ ...statusOf(0, undefined), unconfirmed: { record, question: "q", awaits: [] } });
  statuses.hear(statusOf(1, { ...joined(1), claims: [{ first: 0, last: 9, shard: 1, epoch: 2 }] }));
  const { shards } = progressOf("other", statuses, 2, [0, 1]);
  expect(shards.map(({ isForeign, slots }) => [isForeign, slots])).toEqual([
    [true, 0],
    [undefined, 10],
  ]);
});

it("slots with two owners are reported, but not those of a handover", () => {
  const statuses = new StatusTable(() => 0);
  const waitsFor = (record) => {
    statuses.hear(statusOf(0, record));
    return progressOf("store", statuses, 2, [0, 1]).waitsFor;
  };
  statuses.hear(statusOf(1, { ...joined(1), claims: [{ first: SLOTS - 10, last: SLOTS - 1, shard: 1, epoch: 2 }] }));
  expect(waitsFor(joined(0))).toEqual(["shards 0 and 1 both say that they own 10 slots"]);
  expect(
    waitsFor(applyChange(joined(0), { type: "begin", id: "m", version: 1, count: 10, to: 1, target: "1" })),
  ).toEqual([]);
});

it("a shard on old disks says whom it waits for, and is not reported as lost", () => {
  const statuses = new StatusTable(() => 0);
  statuses.hear({ ...statusOf(0, undefined), unconfirmed: { record: joined(0), question: "q", awaits: [2] } });
  statuses.hear(statusOf(1, joined(1)));
  expect(progressOf("store", statuses, 2, [0, 1]).waitsFor).toEqual([
    "shard 0 may be on old disks, and serves no slot until shard 2 has said what it owns",
  ]);
});

it.each([0, 1])("shard %i on the disks of an earlier store takes no slot beside the present one", (shard) => {
  const earlier = { ...joined(shard), storeId: "earlier" };
  const present = statusOf(1 - shard, {
    ...joined(1 - shard),
    claims: [{ first: 0, last: 9, shard: 1 - shard, epoch: 1 }],
  });
  expect(confirmationOf(earlier, [present], { shard, incarnation: "q", history: "h" })).toBeUndefined();
  const statuses = new StatusTable(() => 0);
  statuses.hear(present);
  statuses.hear({ ...statusOf(shard, undefined), unconfirmed: { record: earlier, question: "q", awaits: [] } });
  const { shards, waitsFor } = progressOf("store", statuses, 2, [0, 1]);
  expect(shards[shard]).toMatchObject({ slots: 0, isBusy: false, isReachable: false });
  expect(waitsFor[0]).toContain(`shard ${shard} has the disks of another store`);
});

it("the claim with the highest epoch decides each slot's owner, and unclaimed slots are left out", () => {
  const claim = (first: number, last: number, shard: number, epoch: number) => ({ first, last, shard, epoch });
  const heard = [claim(5, 6, 2, 3), claim(0, 9, 0, 1), claim(4, 9, 1, 2), claim(8, 9, 1, 2), claim(20, 29, 1, 2)];
  const latest = [claim(0, 3, 0, 1), claim(4, 4, 1, 2), claim(5, 6, 2, 3), claim(7, 9, 1, 2), claim(20, 29, 1, 2)];
  expect(latestClaims(heard)).toEqual(latest);
});
