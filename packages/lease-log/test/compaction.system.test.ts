/** A flush never overlaps with a replacement of the state: a state machine that is being replaced is not called. */
import { describe, expect, it } from "vitest";
import { systemClock } from "../src/driver/clock.ts";
import { Compaction } from "../src/driver/compaction.ts";
import { DiskFullTracker } from "../src/driver/disk-full.ts";

const CORE = { base: { epoch: 0, index: 0 }, neededAfter: Infinity };
const nothing = () => {};
const SILENT = { debug: nothing, info: nothing, warn: nothing, error: nothing };
const newDisk = () => new DiskFullTracker("dir", systemClock, SILENT);

/** A compaction whose flushes end when the test decides. */
function compactionOf() {
  const flushes: { resolve: () => void; reject: (error: unknown) => void }[] = [];
  const storage = {
    bytesAfter: () => 0,
    indexOfLast: () => 0,
    dropBefore: async () => {},
    roll: async () => {},
    firstIndex: 1,
    sizeBytes: 0,
  };
  const machine = {
    applied: () => ({ epoch: 1, index: 5 }),
    flush: () => new Promise<void>((resolve, reject) => flushes.push({ resolve, reject })),
  };
  const settings = { stateMachine: machine, limits: { retainBytes: 0 }, isShort: () => false, clock: systemClock };
  const compaction = new Compaction(CORE, storage, settings, newDisk(), async () => undefined);
  return { compaction, flushes };
}

it.each([
  ["is low on space", 2 ** 21, false],
  ["is full", 2 ** 19, true],
])(
  "compaction on a disk that %s appends an empty entry and drops all entries before it",
  async (_, sizeBytes, isFull) => {
    const calls: string[] = [];
    let last = 5;
    const storage = {
      bytesAfter: () => 0,
      indexOfLast: () => 0,
      dropBefore: async (index: number) => void calls.push(`drop before ${index}`),
      roll: async () => void calls.push("roll"),
      firstIndex: 1,
      sizeBytes,
    };
    const stateMachine = { applied: () => ({ epoch: 1, index: last }), flush: async () => void calls.push("flush") };
    const settings = {
      stateMachine,
      limits: { retainBytes: 2 ** 30 },
      isShort: () => true,
      isFull: () => isFull,
      clock: systemClock,
    };
    const compaction = new Compaction(CORE, storage, settings, newDisk(), async ({ length }) => {
      calls.push(`propose ${length} bytes`);
      last++;
    });
    expect(compaction.isDue).toBe(true);
    await compaction.run();
    expect(calls).toEqual(["roll", "propose 0 bytes", "flush", "drop before 6"]);
    expect(compaction.isDue).toBe(false);
  },
);

it("compaction drops the newest applied entry too if no other entry fits on the disk", async () => {
  const storage = {
    bytesAfter: () => 0,
    indexOfLast: () => 0,
    dropBefore: async (index: number) => {
      storage.firstIndex = index;
    },
    roll: async () => {},
    firstIndex: 1,
    sizeBytes: 2 ** 21,
  };
  const stateMachine = { applied: () => ({ epoch: 1, index: 5 }), flush: async () => {} };
  const settings = {
    stateMachine,
    limits: { retainBytes: 0 },
    isShort: () => true,
    isFull: () => true,
    clock: systemClock,
  };
  const disk = newDisk();
  const waitsForRoom = () => new Promise(() => setImmediate(disk.setWaiting, true));
  expect(await new Compaction(CORE, storage, settings, disk, waitsForRoom).run()).toBe(5);
  expect(storage.firstIndex).toBe(6);
});

it("compaction keeps the log for a snapshot transfer, even after another transfer at that index ends", async () => {
  const dropped: number[] = [];
  let index = 5;
  const storage = {
    bytesAfter: () => 0,
    indexOfLast: () => index,
    dropBefore: async (before: number) => void dropped.push(before),
    roll: async () => {},
    firstIndex: 1,
    sizeBytes: 0,
  };
  const stateMachine = { applied: () => ({ epoch: 1, index }), flush: async () => {} };
  const settings = { stateMachine, limits: { retainBytes: 0 }, isShort: () => false, clock: systemClock };
  const compaction = new Compaction(CORE, storage, settings, newDisk(), async () => undefined);
  const unpins = [compaction.pin(), compaction.pin()];
  index = 9;
  for (const unpin of unpins) {
    unpin();
    await compaction.run();
  }
  expect(dropped).toEqual([5, 9]);
});

it("compaction keeps the entries that a lagging replica needs, even beyond retainBytes", async () => {
  const dropped: number[] = [];
  const storage = {
    bytesAfter: () => 0,
    indexOfLast: () => 90,
    dropBefore: async (index: number) => void dropped.push(index),
    roll: async () => {},
    firstIndex: 1,
    sizeBytes: 0,
  };
  const stateMachine = { applied: () => ({ epoch: 1, index: 100 }), flush: async () => {} };
  const settings = { stateMachine, limits: { retainBytes: 1 }, isShort: () => false, clock: systemClock };
  for (const neededAfter of [20, Infinity])
    await new Compaction({ ...CORE, neededAfter }, storage, settings, newDisk(), async () => undefined).run();
  expect(dropped).toEqual([20, 90]);
});

describe("while a snapshot replaces the state machine's state", () => {
  it("no flush starts, but one may after the replacement has failed", async () => {
    const { compaction, flushes } = compactionOf();
    const replaced = compaction.withoutFlushes(async () => {
      void compaction.run();
      expect(flushes).toHaveLength(0);
      throw new RangeError("cut off");
    });
    await expect(replaced).rejects.toThrow("cut off");
    void compaction.run();
    expect(flushes).toHaveLength(1);
  });

  it.each(["ended", "failed"])("no flush runs: the replacement waits until a running flush has %s", async (end) => {
    const { compaction, flushes } = compactionOf();
    const events: string[] = [];
    const running = compaction.run().catch(() => undefined);
    const replaced = compaction.withoutFlushes(async () => void events.push("replaced"));
    await new Promise(setImmediate);
    events.push(end);
    if (end === "ended") flushes[0]?.resolve();
    else flushes[0]?.reject(new RangeError("no room"));
    await Promise.all([running, replaced]);
    expect(events).toEqual([end, "replaced"]);
  });
});
