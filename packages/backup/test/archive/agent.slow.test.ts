import { describe, expect, test } from "vitest";
import { backupNow, startAgent } from "../../src/archive.ts";
import { BackupError } from "../../src/errors.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/units.ts";
import { memoryDestination } from "./toy.ts";
import { every, HOME, World } from "./world.ts";

const never = () => new Promise<never>(() => undefined);

describe("the log", () => {
  test("a new agent continues the archive without another base backup", async () => {
    const world = new World();
    const first = world.start();
    await world.write("ab");
    first.kill();
    const toTimeMs = await world.write("cd");
    world.start();
    await world.write("e");
    expect(await world.restore({ toTimeMs })).toBe("abcd");
    expect(await world.listing()).toMatchObject({ bases: [{}], ranges: [{}], gaps: [] });
  });

  test("it is archived during the first base backup, so the members may trim it", async () => {
    const world = new World();
    world.store.before = (call) => call === "finishBase" && new Promise<void>((done) => world.clock.after(3200, done));
    const agent = world.start();
    await world.write("abc");
    expect(agent.status()).toMatchObject({
      state: "starting",
      restorableAtMs: null,
      shards: [{ index: 3, isTakingBase: true }],
    });
    world.store.shard().trimmed = 3;
    await world.write("d");
    expect(agent.status()).toMatchObject({ state: "ok", gaps: 0 });
    expect(await world.restore()).toBe("abcd");
  });

  test("if it is trimmed while the bucket is full, the gap is recorded and a new timeline begins", async () => {
    const world = new World();
    const { gate } = world;
    const agent = world.start();
    await world.write("a");
    const restorableAtMs = world.now();
    world.gate = () => Promise.reject(new BackupError("full", "The bucket is full."));
    const toTimeMs = await world.write("bcd");
    expect(agent.status()).toMatchObject({ state: "failing", restorableAtMs, lastError: { code: "full" } });
    world.store.shard().trimmed = 4;
    world.gate = gate;
    await world.write("efg");
    expect(agent.status()).toMatchObject({ state: "ok", gaps: 1, lastError: null });
    const { ranges, gaps } = await world.listing();
    expect(gaps).toMatchObject([{ fromMs: ranges[0].toMs, toMs: ranges[1].fromMs }]);
    await expect(world.restore({ toTimeMs })).rejects.toMatchObject({ code: "out-of-range" });
    expect(await world.restore()).toBe("abcdefg");
  });

  test("an idle store writes two objects a minute, and idle shards keep step with a written one", async () => {
    const world = new World(2);
    world.start();
    await world.run(2 * MINUTE_MS);
    const before = world.objects.size;
    await world.run(2 * MINUTE_MS);
    expect(world.objects.size - before).toBe(2 * 2 * 2);
    await world.write("a", 1);
    await world.run(5000);
    expect(await world.restore()).toBe("|a");
    const idleObjects = world.keys(/log\/shard-0/).length;
    await world.write("b".repeat(50), 1);
    expect(world.keys(/log\/shard-0/).length - idleObjects).toBe(10);
    expect(world.now() - (await world.listing()).restorableAtMs).toBeLessThanOrEqual(6000);
  });

  test("a longer interval takes fewer objects, and a stop still archives the rest", async () => {
    const world = new World();
    const agent = world.start({ intervalMs: 10_000 });
    await world.write("x".repeat(35));
    expect(world.keys(/\.log$/)).toHaveLength(4);
    await agent.stop();
    expect(await world.restore()).toHaveLength(35);
  });

  test("a restore reads merged segments up to its moment, and single ones if one is damaged", async () => {
    const world = new World();
    world.start();
    const toTimeMs = await world.write("a".repeat(250));
    await world.write("b".repeat(60));
    let reads = 0;
    const destination = memoryDestination(world.objects, async (request, run) => {
      if (/^get .*\.log$/.test(request)) reads++;
      return run();
    });
    expect(await world.restore({ destination, toTimeMs })).toBe("a".repeat(250));
    expect(reads).toBeLessThan(60);
    world.objects.get(world.keys(/merged/)[1]).fill(0, 50, 60);
    expect(await world.restore()).toBe("a".repeat(250) + "b".repeat(60));
  });

  test("a member that never answers is given up on", async () => {
    const world = new World();
    world.start();
    await world.write("a");
    world.store.before = never;
    await world.write("b");
    world.store.before = () => undefined;
    await world.run(12_000);
    expect(await world.restore()).toBe("ab");
  });

  test("stopping archives the rest, and leaves no timer", async () => {
    const world = new World(2);
    const agent = world.start();
    await world.run(1500);
    world.store.write("a");
    await agent.stop();
    expect(await world.restore()).toBe("a|");
    expect(world.clock.pending).toBe(0);
  });

  test("a new installation at the same position does not get into the old store's log", async () => {
    const world = new World();
    world.start();
    await world.write("a");
    world.store.before = (call) => {
      if (call !== "readLog" || world.store.id === "second") return;
      world.store.id = "second";
      world.store.add(0);
      for (const value of "xy") world.store.write(value);
    };
    await world.run(3000);
    expect([await world.restore({ store: "first" }), await world.restore({ store: "second" })]).toEqual(["a", "xy"]);
  });

  test("a new shard with an origin leaves no hole, and one with a removed shard's number has its own log", async () => {
    const world = new World();
    world.start({ source: world.store.source({ hasOrigin: true }) });
    for (const values of ["x", "yz"]) {
      await world.write("aa");
      await world.run(300);
      world.store.add(1);
      const toTimeMs = await world.write(values, 1);
      await world.run(2700);
      expect((await world.restore({ toTimeMs })).split("|")[1]).toBe(values);
      world.store.shards.delete(1);
    }
  });

  test("listing and resuming a long log take a request for each span, and none for a segment", async () => {
    const world = new World();
    const agent = world.start();
    await world.write("x".repeat(2100));
    agent.kill();
    const requests: string[] = [];
    world.gate = async (request, run) => {
      requests.push(request);
      return run();
    };
    world.start();
    await world.write("y");
    expect(world.keys(/-990\.span$/)).toHaveLength(2);
    expect(new Set(requests.filter((request) => /^(list|get) .*\/log\//.test(request))).size).toBeLessThanOrEqual(
      world.keys(/\.span$/).length,
    );
    expect(await world.restore()).toHaveLength(2101);
  });
});

describe("base backups", () => {
  test("those that were missed are made up once", async () => {
    const world = new World();
    const first = world.start();
    await world.write("a");
    first.kill();
    world.clock.jump(3 * DAY_MS);
    world.start();
    await world.write("bcd");
    expect((await world.listing()).bases).toHaveLength(2);
  });

  test("an emptied destination is noticed, and filled again", async () => {
    const world = new World();
    world.start();
    await world.write("ab");
    world.objects.clear();
    await world.run(5 * MINUTE_MS);
    await world.write("c");
    expect(await world.restore()).toBe("abc");
  });

  test("one whose file the destination has dropped does not count", async () => {
    const world = new World();
    world.gate = async (request, run) => (/^put .*values/.test(request) ? undefined : run());
    const agent = world.start();
    await world.run(1000);
    expect(agent.status()).toMatchObject({ restorableAtMs: null, lastError: { operation: "base", code: "missing" } });
  });

  test("private keys are refused to a bucket without encryption", async () => {
    const { store, destination, objects } = new World();
    for (const start of [startAgent, backupNow])
      await expect(start({ ...store.system, hasPrivateKeys: true }, { destination })).rejects.toMatchObject({
        code: "refused",
      });
    expect(objects.size).toBe(0);
  });

  test("without an agent, backupNow brings all shards to one moment", async () => {
    const world = new World(2);
    world.store.before = (call) => {
      world.clock.jump(10);
      if (call === "takeBase") world.store.write("a");
    };
    const { timeMs } = await backupNow(world.store.system, { destination: memoryDestination(world.objects) });
    expect(await world.restore({ toTimeMs: timeMs })).toBe("aa|");
  });
});

describe("retention", () => {
  async function archiveFor(world: World, count: number, stepMs: number) {
    for (let step = 0; step < count; step++) {
      world.clock.jump(stepMs - 2000);
      await world.write("xx");
    }
  }

  test("it keeps the window, deletes the rest, and leaves other stores alone", async () => {
    const world = new World();
    world.start();
    await world.write("a");
    world.store.id = "second";
    await world.write("b");
    const others = world.keys(/^toy\/first\//);
    await archiveFor(world, 12, DAY_MS);
    const { ranges, bases } = await world.listing();
    expect(world.now() - ranges[0].fromMs).toBeGreaterThanOrEqual(7 * DAY_MS);
    expect(bases.length).toBeLessThanOrEqual(9);
    expect(world.keys(/second\/bases/)).toHaveLength(bases.length);
    expect(world.keys(/^toy\/first\//)).toEqual(others);
  });

  test("full copies are thinned to one a day, and the last with data stays for good", async () => {
    const world = new World();
    world.store.write("a");
    const plain = world.store.source({ hasLog: false });
    // The data is deleted, and the position goes on.
    const takeBase: typeof plain.takeBase = async (...call) => ({
      ...(await plain.takeBase(...call)),
      position: { epoch: 1, index: 1 },
    });
    world.start({
      source: { ...plain, takeBase },
      schedule: every(6 * HOUR_MS),
      retentionMs: 4 * DAY_MS,
    });
    await world.run(1000);
    world.store.add(0);
    for (let step = 0; step < 40; step++) {
      world.clock.jump(6 * HOUR_MS);
      await world.run(0);
    }
    await world.run(5 * MINUTE_MS);
    const { bases } = await world.listing();
    expect(bases.map(({ timeMs }) => Math.round((world.now() - timeMs) / HOUR_MS))).toEqual([
      240, 102, 78, 54, 30, 24, 18, 12, 6, 0,
    ]);
  });

  test.each([true, false])(
    "a clock that is a year ahead for a while expires nothing, and hides nothing (log: %s)",
    async (hasLog) => {
      const world = new World();
      world.start({ source: world.store.source({ hasLog }) });
      await archiveFor(world, 4, DAY_MS);
      const { bases } = await world.listing();
      world.skewMs = 365 * DAY_MS;
      await archiveFor(world, 2, 10 * MINUTE_MS);
      world.skewMs = 0;
      world.store.write("!");
      await world.run(6 * MINUTE_MS);
      expect((await world.listing()).bases).toEqual(expect.arrayContaining(bases));
      expect(await world.restore()).toBe(`${"x".repeat(12)}!`);
    },
  );

  test("the files of an unfinished base backup are swept after a day", async () => {
    const world = new World();
    world.store.before = (call) => call === "finishBase" && never();
    const first = world.start();
    await world.run(1000);
    first.kill();
    const [file] = world.keys(/bases/);
    world.store.before = () => undefined;
    world.start();
    await archiveFor(world, 2, HOUR_MS);
    expect(world.objects.has(file)).toBe(true);
    await archiveFor(world, 1, DAY_MS);
    expect(world.objects.has(file)).toBe(false);
  });
});

test("a source that refuses to follow its previous backup keeps that one, past restarts and retention", async () => {
  const world = new World();
  const plain = world.store.source({ hasLog: false });
  const takeBase: typeof plain.takeBase = async (shard, write, signal, previous) => {
    if (previous?.digest === "a") throw new BackupError("refused", "Another chain.");
    return plain.takeBase(shard, write, signal);
  };
  const source = { ...plain, takeBase };
  await world.write("a");
  for (const values of ["bcdefg", "hijklm"]) {
    const agent = world.start({ source, schedule: every(2000), retentionMs: 4000 });
    await world.write(values);
    expect(agent.status()).toMatchObject({ state: "failing", lastError: { message: "Another chain." } });
    agent.kill();
  }
  const system = { ...world.store.system, connect: async () => source };
  await expect(backupNow(system, { destination: world.destination, location: HOME })).rejects.toThrow("Another chain.");
  expect(await world.restore()).toBe("a");
});
