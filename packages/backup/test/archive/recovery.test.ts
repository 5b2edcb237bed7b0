import { describe, expect, test } from "vitest";
import { parseTime, restoreBackup, verifyBackups } from "../../src/archive.ts";
import { prepareRecovery } from "../../src/recovery/fetch.ts";
import { HistoryReader } from "../../src/recovery/history.ts";
import { valuesOf } from "./toy.ts";
import { every, HOME, World } from "./world.ts";

/** Base backups after "" and "abcde", and a segment for each value. */
async function archived(hasLog = true) {
  const world = new World();
  const agent = world.start({ schedule: every(5000), source: world.store.source({ hasLog }) });
  await world.write("abcdefgh");
  agent.kill();
  return world;
}

const advisedTime = ({ message }: Error) => parseTime(/--to-time (\S+Z)/.exec(message)[1]);
const failure = (result: Promise<unknown>) =>
  result.then(
    () => expect.unreachable(),
    (error) => error,
  );

const damages: Record<string, (objects: Map<string, Buffer>, key: string, other: string) => unknown> = {
  missing: (objects, key) => objects.delete(key),
  truncated: (objects, key) => objects.set(key, objects.get(key).subarray(0, -1)),
  altered: (objects, key) => objects.get(key)[objects.get(key).length - 3]++,
  swapped: (objects, key, other) => objects.set(key, objects.get(other)),
};

describe.each(Object.keys(damages))("an object that is %s", (kind) => {
  const code = kind === "missing" ? "missing" : "damaged";
  const damage = (world: World, pattern: RegExp) => {
    const [other, key] = world.keys(pattern);
    damages[kind](world.objects, key, other);
    return key;
  };

  test("a segment is named, with a time that can be restored, and nothing is loaded", async () => {
    const world = await archived();
    const key = damage(world, /\.(5-6|6-7)\..*log$/);
    const error = await failure(restoreBackup(world.store.system, { destination: world.destination }));
    expect(error).toMatchObject({ code, message: expect.stringContaining(kind === "missing" ? "entry 7" : key) });
    expect(world.store.loaded).toBeUndefined();
    expect(await world.restore({ toTimeMs: advisedTime(error) })).toBe("abcdef");
  });

  test("a base backup is replaced by an older one and its log, but fails verification", async () => {
    const world = await archived();
    const key = damage(world, /values.json/);
    const lines: string[] = [];
    expect(await world.restore({ log: (line) => lines.push(line) })).toBe("abcdefgh");
    expect(lines.join()).toContain(key);
    expect(await verifyBackups(world.store.system, { destination: world.destination })).toMatchObject({
      isOk: false,
      text: expect.stringContaining(key),
    });
  });

  test("without a log, the older backup is named, but not taken", async () => {
    const world = await archived(false);
    damage(world, /values.json/);
    const error = await failure(world.restore());
    expect(error.code).toBe(code);
    expect(await world.restore({ toTimeMs: advisedTime(error) })).toBe("");
  });
});

describe("the newest moment", () => {
  test("a damaged manifest does not silently make an older backup the newest", async () => {
    const world = await archived(false);
    const key = world.keys(/\.base$/)[1];
    damages.altered(world.objects, key, key);
    await expect(world.restore()).rejects.toThrow(key);
  });

  test("a missing manifest is named, though its backup may only be unfinished", async () => {
    const world = await archived(false);
    const key = world.keys(/\.base$/)[1];
    world.objects.delete(key);
    for (const run of [restoreBackup, verifyBackups])
      expect((await run(world.store.system, { destination: world.destination })).text).toContain(key);
  });

  test.each([
    [-2, "a"],
    [-1, "ab"],
  ])("span %i missing from the catalogue does not silently shorten the log", async (at, before) => {
    const world = new World();
    world.start();
    for (const value of "abc") {
      await world.write(value);
      world.store.shard().epoch++;
    }
    world.objects.delete(world.keys(/\.span$/).at(at));
    const error = await failure(world.restore());
    expect(error.code).toBe("missing");
    expect(await world.restore({ toTimeMs: advisedTime(error) })).toBe(before);
  });

  test("a shard's missing span is named, also if other shards were written later", async () => {
    const world = new World(2);
    world.start();
    await world.write("a");
    world.store.shard().epoch++;
    await world.write("b");
    await world.run(60_000);
    await world.write("x", 1);
    const key = world.keys(/shard-0.*\.span$/).at(-1);
    world.objects.delete(key);
    expect((await failure(world.restore())).message).toContain(`${key} is missing`);
  });

  test("a shard that has long been dead does not silently roll the others back", async () => {
    const world = new World(2);
    world.start();
    await world.write("x", 1);
    world.store.shard(1).isDown = true;
    await world.run(60_000);
    expect(await world.restore()).toBe("|x");
    await world.write("a");
    const error = await failure(world.restore());
    expect(error.code).toBe("refused");
    expect(await world.restore({ toTimeMs: advisedTime(error) })).toBe("|x");
    expect([await world.restore({ shard: 0 }), await world.restore({ shard: 1 })]).toEqual(["a", "x"]);
  });

  test("a new, empty installation is passed over; once it has data, the operator must choose", async () => {
    const world = await archived();
    const toTimeMs = world.now();
    await world.run(1000);
    world.store.id = "second";
    world.store.add(0);
    world.start();
    await world.run(2000);
    expect(await world.restore()).toBe("abcdefgh");
    await world.write("x");
    await expect(world.restore()).rejects.toThrow(/--store first.*\n.*--store second/);
    expect([await world.restore({ toTimeMs }), await world.restore({ store: "second" })]).toEqual(["abcdefgh", "x"]);
  });
});

describe("a given moment", () => {
  test.each([-9000, 1])("%i ms from the end is out of range, and the range is named", async (offsetMs) => {
    const world = await archived();
    await expect(world.restore({ toTimeMs: world.now() + offsetMs })).rejects.toThrow(
      "Restorable: 2026-01-01T00:00:00.000Z to 2026-01-01T00:00:08.000Z.",
    );
  });

  test("without a log, it means the last backup before it", async () => {
    const world = await archived(false);
    expect(await world.restore({ toTimeMs: world.now() })).toBe("abcde");
  });

  test.each([0, 1700])(
    "an event's time stops just before it, with a clock that steps back by %i ms",
    async (stepMs) => {
      const world = new World();
      world.start();
      await world.write("abc");
      await world.run(500);
      world.store.write("FLUSHALL", 0, world.now() - stepMs);
      world.store.write("d", 0, world.now() - stepMs - 100);
      await world.run(1000);
      const [{ toTime }] = (await world.listing()).events;
      expect(await world.restore({ toTimeMs: parseTime(toTime) })).toBe("abc");
    },
  );

  test("a removed shard's last second is not offered, but the system may try it without that shard", async () => {
    const world = new World(2);
    world.start();
    await world.write("a");
    world.store.shards.delete(1);
    const toTimeMs = await world.write("b");
    await world.write("c");
    expect((await world.listing()).ranges).toHaveLength(2);
    expect(await world.restore({ toTimeMs })).toBe("ab");
  });

  test("the entries beyond it begin where its own end", async () => {
    const world = await archived();
    const { plan, access } = await prepareRecovery(world.store.system, {
      destination: world.destination,
      toTimeMs: world.now() - 1800,
    });
    const values: string[] = [];
    for await (const entries of new HistoryReader(access, plan.routes[0][0], plan).history.entriesBeyond())
      values.push(...valuesOf(entries));
    expect(values).toEqual(["g", "h"]);
  });
});

describe("verification", () => {
  const outcomes = async (world: World) =>
    (await verifyBackups(world.store.system, { destination: world.destination })).checks.map(({ outcome }) => outcome);

  test("it compares the base with its record and with a replay", async () => {
    expect(await outcomes(await archived())).toEqual(["passed", "passed", "passed"]);
  });

  test("it says that one base allows no replay, and finds a log that does not lead to the next", async () => {
    const world = new World();
    world.start({ schedule: every(5000) });
    await world.write("abc");
    expect(await outcomes(world)).toEqual(["passed", "skipped", "passed"]);
    world.store.shard().log[0].data[0]++;
    await world.write("def");
    expect(await outcomes(world)).toEqual(["passed", "failed", "passed"]);
  });
});

test("a load that fails after it has replaced the data is recorded, once", async () => {
  const world = await archived();
  const { destination } = world;
  const load = async ({ onReplaced }) => onReplaced().then(() => Promise.reject(new Error("No answer.")));
  const restored = restoreBackup(
    { ...world.store.system, load },
    { destination, recordIn: destination, location: HOME },
  );
  await expect(restored).rejects.toThrow("No answer.");
  expect(world.keys(/\.parent$/)).toHaveLength(1);
});

test("a rebuild that can't fit is refused before it begins, with the size that it needs", async () => {
  const { destination, store } = await archived();
  const system = { ...store.system, rebuild: () => expect.unreachable() };
  await expect(restoreBackup({ ...system, scratchCopies: 2 ** 50 }, { destination })).rejects.toThrow(
    /needs about [\d.]+ TiB in \S+coracle-backup/,
  );
  await expect(restoreBackup(system, { destination, readerRoomBytes: 5, isDryRun: true })).rejects.toThrow(
    "needs about 21 B on your machine, and 5 B are free",
  );
});

test.each([
  { later: "an entry", periodMs: 60_000 },
  { later: "a base backup", periodMs: 5000 },
])(
  "the moment at which a second writer has ended lacks $later that a slow clock dates earlier",
  async ({ periodMs }) => {
    const world = new World();
    const source = world.store.source();
    const takeBase = async (...args) => ({ ...(await source.takeBase(...args)), timeMs: world.now() - 400 });
    world.start({ intervalMs: 5000, schedule: every(periodMs), source: { ...source, takeBase } });
    await world.run(3800);
    await world.write("a");
    const [second, endMs] = [world.start(), world.now()];
    await world.run(100);
    second.kill();
    world.store.write("b", 0, endMs - 400);
    await world.run(10_000);
    expect(await world.restore({ toTimeMs: endMs - 1 })).toBe("a");
    expect(await world.restore()).toBe("ab");
  },
);
