/** A standby follows shards that move slots. Each shard's archive ends somewhere else, and the copies are settled. */
import { seedCount } from "@coracle/testing";
import { expect, it } from "vitest";
import { copiesIn, reviewStandby } from "../src/archive/standby/review.ts";
import { mustWait, settle, settledRecord } from "../src/archive/standby/settle.ts";
import { applyChange, ownSlots } from "../src/shards/record.ts";
import { countSlots, SLOTS } from "../src/shards/slot.ts";
import { type History, KEYS, keysIn, SHARDS, STEPS, simulate, slotsOf } from "./support/move-history.ts";
import { seededRandom } from "./support/seeded-random.ts";

const ALL = [...Array(SHARDS).keys()];
const IDENTITY = { storeId: "promoted", incarnation: "job" };

function copyAt(history: History, step: number, shard: number) {
  const { record, values } = history[step].states[shard];
  return { shard, record, values, timeMs: step };
}

const copiesAt = (history: History, steps: number[]) => steps.map((step, shard) => copyAt(history, step, shard));

/** The steps at which the copies stay. Each learns of the others only between its batches. */
function follow(history: History, bases: number[], ends: number[], random: (below: number) => number): number[] {
  const steps = [...bases];
  for (let before = ""; before !== String(steps);) {
    before = String(steps);
    const known = copiesAt(history, steps);
    for (const shard of ALL) {
      const end = Math.min(ends[shard], steps[shard] + 1 + random(60));
      while (steps[shard] < end && !mustWait(copyAt(history, steps[shard], shard), known)) steps[shard]++;
    }
  }
  return steps;
}

/** What is wrong with the promoted store, which must have each write up to the step `completeAt`. */
function faultOf(history: History, steps: number[], completeAt: number): string | undefined {
  const copies = copiesAt(history, steps);
  const settlement = settle(copies);
  if (settlement.lacking.length > 0) return "slots are lacking";
  const records = copies.map((copy) => settledRecord(copy, settlement, IDENTITY));
  if (countSlots(records.flatMap(ownSlots)) !== SLOTS) return "the slots don't add up";
  for (const key of KEYS) {
    const owners = ALL.filter((shard) => keysIn(ownSlots(records[shard])).includes(key));
    if (owners.length !== 1) return `${key} has the owners ${owners}`;
    const served = copies.filter((copy) => keysIn(slotsOf(copy, copy.shard)).includes(key));
    const newest = Math.max(history[completeAt].truth[key], ...served.map(({ values }) => values[key]));
    if (!(copies[owners[0]].values[key] >= newest)) return `${key} is lost or stale`;
    const others = served.filter(({ shard }) => shard !== owners[0]);
    if (others.some(({ shard }) => !records[shard].hasLeftovers)) return `${key} would never be swept`;
  }
  return undefined;
}

it("gives each slot to one shard, with its newest keys, however the archives end", () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= seedCount(15); seed++) {
    const random = seededRandom(seed);
    const history = simulate(random, "finish");
    for (let time = 0; time < STEPS - 100; time += 5) {
      const ends = ALL.map(() => time + random(100));
      const bases = ALL.map(() => random(Math.min(...ends) + 1));
      const steps = follow(history, bases, ends, random);
      const fault = faultOf(history, steps, Math.min(...ends));
      if (fault) expect.fail(`seed ${seed}: ${fault}: ${JSON.stringify({ bases, ends, steps })}`);
      if (faultOf(history, ends, Math.min(...ends))) seen.add("waiting was needed");
      const copies = copiesAt(history, steps);
      for (const copy of copies) {
        const change = countSlots(ownSlots(settledRecord(copy, settle(copies), IDENTITY)));
        const gain = change - countSlots(slotsOf(copy, copy.shard));
        if (gain !== 0) seen.add(gain < 0 ? "lost" : copy.record?.incoming ? "accepted" : "taken back");
      }
    }
  }
  expect([...seen].sort()).toEqual(["accepted", "lost", "taken back", "waiting was needed"]);
});

it("never leaves copies waiting for each other, whichever bases they have", () => {
  for (let seed = 1; seed <= seedCount(15); seed++) {
    const random = seededRandom(seed);
    const history = simulate(random, "finish");
    for (let round = 0; round < 20; round++) {
      const ends = Array(SHARDS).fill(random(STEPS));
      const bases = ends.map((end) => random(end + 1));
      expect(follow(history, bases, ends, random), `seed ${seed}, from ${bases}`).toEqual(ends);
    }
  }
});

const joined = (shard: number, incarnation = `first-${shard}`) =>
  applyChange(undefined, { type: "join", storeId: "store", shard, incarnation });
const begun = { type: "begin", version: 1, count: 100, id: "m", to: 1, target: "first-1" } as const;
const frozen = applyChange(applyChange(joined(0), begun), { type: "freeze", id: "m" });
const released = applyChange(frozen, { type: "release", id: "m", keys: 3, bytes: 30 });
const finished = applyChange(released, { type: "finish", id: "m" });

const review = (hasShards: boolean, ...copies: object[]) =>
  reviewStandby(
    copies.map((details, shard) => ({ shard, details: { timeMs: 0, keys: 0, ...details } })),
    hasShards,
  );

it("does not wait for a target that was removed and made anew, but for one that is yet to be", () => {
  const waitsAt = (timeMs: number) =>
    mustWait({ shard: 0, record: released, timeMs: 50 }, [{ shard: 1, record: joined(1, "other"), timeMs }]);
  expect([waitsAt(10), waitsAt(90)]).toEqual([true, false]);
});

it("does not wait for a target that the source has removed since, but for one that it has added again", () => {
  const waitsFor = (removedAtMs: number) =>
    mustWait({ shard: 0, record: released, timeMs: 50 }, copiesIn([{ shard: 1, details: undefined, removedAtMs }]));
  expect([waitsFor(90), waitsFor(10)]).toEqual([false, true]);
});

it.each([
  ["a shard that the standby lacks", review(true, { record: released }), /to shard 1, .* at least 2 shards/],
  ["a standby without shards", review(false, { record: joined(0) }), /the standby has none/],
  ["a base beyond the target's archive", review(true, { record: finished }, { record: joined(1) }), /of 100 slots/],
  ["databases in a standby with shards", review(true, { usesDatabases: true }, {}), /other than 0/],
  ["half an entry", review(false, { isPartial: true }), /in the middle of an entry/],
])("refuses %s", (_, verdict, phrase) => {
  expect(verdict).toMatchObject({ unsuited: expect.stringMatching(phrase) });
});

it("promotes a source without shards, a migration, and slots that never arrived", () => {
  expect(review(true, { keys: 5 }, {})).toEqual({ summary: "5 keys" });
  expect(review(false, { keys: 5, usesDatabases: true })).toEqual({ summary: "5 keys" });
  expect(review(false, { keys: 5, isImporting: true })).toEqual({
    summary: expect.stringMatching(/^5 keys, in a mig/),
  });
  expect(review(true, { record: released, keys: 5 }, {})).toEqual({ summary: "at most 5 keys" });
});
