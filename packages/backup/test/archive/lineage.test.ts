/** Copies, old disks, neighbours and disasters: each history keeps its own store, and a restore finds the right one. */
import { describe, expect, test } from "vitest";
import { claimStore, findOwnStore, recordParent } from "../../src/agent/claim.ts";
import { describeSource } from "../../src/agent/context.ts";
import { systemRuntime } from "../../src/agent/runtime.ts";
import { listBackups, verifyBackups } from "../../src/archive.ts";
import { MINUTE_MS } from "../../src/units.ts";
import { ToyStore } from "./toy.ts";
import { every, HOME, World } from "./world.ts";

const AWAY = { ...HOME, namespace: "rehearsal" };
const chain = { schedule: every(2000), retentionMs: 4000 };

/** A store with an agent. `write` takes a second for each value. */
function install(world: World, store: ToyStore, { location = HOME, hasLog = true } = {}) {
  const source = store.source({ hasLog });
  const agent = world.start({ source, location, ...(!hasLog && chain) });
  return {
    agent,
    name: () => agent.status().store,
    async write(values: string) {
      for (const value of values) {
        await world.run(500);
        store.write(value);
        await world.run(500);
      }
      await world.run(hasLog ? 0 : 2000);
      return world.now();
    },
    restore: (options = {}) => world.restore({ location, ...options }),
    /** What a restore records once the data is loaded. */
    async recordRestore(parent: string, untilMs: number, more = {}) {
      const runtime = { ...systemRuntime, wallMs: world.now };
      const { signal } = new AbortController();
      const { destination } = world;
      const context = {
        system: "toy",
        location,
        source,
        destination,
        runtime,
        signal,
        recipients: [],
        onUploaded() {},
      };
      const own = await findOwnStore(context, await describeSource(context));
      await recordParent(context, own.store, { reason: "restore", store: parent, untilMs, ...more });
    },
  };
}

const newStore = (world: World, id: string) => Object.assign(new ToyStore(world.now), { id });

test("the agent records a restore whose command was killed, and a command's own record takes its place", async () => {
  const world = new World();
  const { write, name, recordRestore } = install(world, world.store);
  const parents = async () => (await listBackups("toy", { destination: world.destination })).stores[0].parents;
  const timeMs = await write("ab");
  world.store.write("RESTORE");
  await write("cd");
  expect(await parents()).toMatchObject([{ reason: "restore", untilMs: 0 }]);
  await recordRestore(name(), timeMs);
  expect(await parents()).toMatchObject([{ reason: "restore", untilMs: timeMs }]);
});

describe.each([true, false])("with a log: %s", (hasLog) => {
  test("a clone elsewhere archives apart, touches nothing of the original, and both report the other", async () => {
    const world = new World();
    const production = install(world, world.store, { hasLog });
    await production.write("ab");
    const disks = world.store.snapshot();
    await production.write("cd");
    production.agent.kill();
    const before = world.keys(/^toy\/first\//);
    const clone = install(world, disks.startOn(disks, 2), { location: AWAY, hasLog });
    await clone.write("x".repeat(12));
    expect(world.keys(/^toy\/first\//)).toEqual(before);

    const again = install(world, world.store, { hasLog });
    const toTimeMs = await again.write("e");
    await world.run(MINUTE_MS);
    expect([await again.restore(), await clone.restore()]).toEqual(["abcde", `ab${"x".repeat(12)}`]);
    if (hasLog) expect(await again.restore({ toTimeMs })).toBe("abcde");
    await expect(world.restore()).rejects.toThrow("several stores");
    expect(again.agent.status().findings).toMatchObject({ copies: [clone.name()], forkedAtMs: null });
    expect(clone.agent.status().findings).toMatchObject({ copies: ["first"], forkedAtMs: expect.any(Number) });
    const { text } = await listBackups("toy", { destination: world.destination, location: HOME });
    expect(text).toContain("Store first (the running store)\n  In cluster one, namespace production, installation toy");
    expect(text).toMatch(/namespace rehearsal.*\n.*Lineage\n.*copied from store first/);
  });

  test("old disks in the same place fork, expire nothing, and the newest moment needs a choice", async () => {
    const world = new World();
    const production = install(world, world.store, { hasLog });
    await production.write("a");
    const disks = world.store.snapshot();
    await production.write("bcd");
    world.store.startOn(disks, 1);
    await world.run(3000);
    world.store.shard().epoch = 2;
    await production.write("x".repeat(12));
    expect(production.name()).toMatch(/^first-fork-/);
    await expect(production.restore()).rejects.toThrow(/--store first .*\n.*--store first-fork-.*the running store/);
    expect(await production.restore({ store: "first" })).toBe("abcd");

    const fork = production.name();
    production.agent.kill();
    const restarted = install(world, world.store, { hasLog });
    await restarted.write("y");
    expect(restarted.name()).toBe(fork);
  });

  test("an archive of 0.2.0 gets an owner, and goes on", async () => {
    const world = new World();
    const old = install(world, world.store, { hasLog });
    await old.write("ab");
    old.agent.kill();
    for (const key of world.keys(/\.owner$/)) world.objects.delete(key);
    expect(await old.restore()).toBe("ab");
    const upgraded = install(world, world.store, { hasLog });
    await upgraded.write("c");
    expect(await world.listing()).toMatchObject({ location: HOME, parents: [] });
    expect(await upgraded.restore()).toBe("abc");
  });
});

test("a moment at which other disks served needs a choice, after the former disks have come back", async () => {
  const world = new World();
  const production = install(world, world.store);
  await production.write("a");
  const old = world.store.snapshot();
  const before = await production.write("bcd");
  const newer = world.store.snapshot();
  world.store.startOn(old, 2);
  const between = await production.write("xyz");
  const fork = production.name();
  await world.run(2000);
  production.agent.kill();
  world.store.startOn(newer, 3);
  const returned = install(world, world.store);
  const after = await returned.write("e");
  expect([fork, returned.name()]).toEqual([expect.stringContaining("fork"), "first"]);
  await expect(returned.restore({ toTimeMs: between })).rejects.toThrow(/several stores.*\n {2}--store first-fork-/);
  expect(await returned.restore({ toTimeMs: between, store: fork })).toBe("axyz");
  expect(await returned.restore({ toTimeMs: before })).toBe("abcd");
  expect(await returned.restore({ toTimeMs: after })).toBe("abcde");
});

test("on old disks of an earlier store, the first choice is the store that ran here last", async () => {
  const world = new World();
  const first = install(world, world.store);
  await first.write("a");
  const old = world.store.snapshot();
  await first.write("b");
  first.agent.kill();
  await world.run(1000);
  const second = install(world, newStore(world, "second"));
  await second.write("xy");
  second.agent.kill();
  await world.run(1000);
  const returned = install(world, world.store.startOn(old, 2));
  await returned.write("c");
  await expect(returned.restore()).rejects.toThrow(
    /one:\n {2}--store second .*\n {2}--store first .*\n.*running store/,
  );
});

test("a restore onto the disks of an earlier store is recorded there, before the agent has returned to it", async () => {
  const world = new World();
  const first = install(world, world.store);
  await first.write("ab");
  const old = world.store.snapshot();
  const timeMs = await first.write("cd");
  const newest = world.store.snapshot();
  first.agent.kill();
  const fork = install(world, old.startOn(old, 2));
  await fork.write("xyz");
  expect(fork.name()).toContain("-fork-");
  fork.agent.kill();
  const returned = install(world, newest.startOn(newest, 3));
  returned.agent.kill();
  await returned.recordRestore("first", timeMs);
  const { stores } = await listBackups("toy", { destination: world.destination });
  const restored = stores.filter(({ parents }) => parents.some(({ reason }) => reason === "restore"));
  expect(restored.map(({ store }) => store)).toEqual(["first"]);
});

describe("a moment after a standby's promotion, while the former store still archives", () => {
  async function promoted(promotion: string) {
    const world = new World();
    const east = install(world, world.store);
    const before = await east.write("ab");
    const west = install(world, newStore(world, "west"), { location: AWAY });
    await west.write("ab");
    await west.recordRestore("first", before, { promotion });
    const after = await west.write("xy");
    await world.run(MINUTE_MS);
    return { world, east, west, before, after };
  }

  test.each(["planned", "failover"])("needs a choice in the former store's place: %s", async (promotion) => {
    const { east, west, before, after } = await promoted(promotion);
    await expect(east.restore({ toTimeMs: after })).rejects.toThrow(/several stores.*\n {2}--store west /);
    expect(await east.restore({ toTimeMs: after, store: "west" })).toBe("abxy");
    expect(await east.restore({ toTimeMs: before })).toBe("ab");
    expect(await west.restore({ toTimeMs: after })).toBe("abxy");
  });

  test("needs a choice after the promoted store has lost its disks, and begun anew", async () => {
    const { world, east, west } = await promoted("failover");
    west.agent.kill();
    await world.run(MINUTE_MS);
    const later = await install(world, newStore(world, "anew"), { location: AWAY }).write("z");
    await world.run(MINUTE_MS);
    await expect(east.restore({ toTimeMs: later })).rejects.toThrow(/several stores.*\n {2}--store anew /);
  });

  test("needs none after a rehearsal", async () => {
    const { east, after } = await promoted("rehearsal");
    expect(await east.restore({ toTimeMs: after })).toBe("ab");
  });

  test("needs a choice in a rehearsal's place, once an empty store has followed it there", async () => {
    const { world, west, after } = await promoted("rehearsal");
    expect(await west.restore({ toTimeMs: after })).toBe("abxy");
    west.agent.kill();
    await world.run(MINUTE_MS);
    const empty = install(world, newStore(world, "empty"), { location: AWAY });
    await world.run(2000);
    await expect(empty.restore({ toTimeMs: after })).rejects.toThrow(/several stores.*\n {2}--store first /);
  });

  test("needs none once a restore has put the former store back in service", async () => {
    const { world, east, before } = await promoted("planned");
    await east.recordRestore("first", before);
    const later = await east.write("c");
    await world.run(MINUTE_MS);
    expect(await east.restore({ toTimeMs: later })).toBe("abc");
  });
});

test("a clone restores its ancestor only up to the fork", async () => {
  const world = new World();
  const production = install(world, world.store);
  const shared = await production.write("ab");
  const disks = world.store.snapshot();
  const later = await production.write("cd");
  disks.startOn(disks, 2).write("x");
  await world.run(1000);
  const clone = install(world, disks, { location: AWAY });
  await clone.write("y");
  expect(await clone.restore({ toTimeMs: shared })).toBe("ab");
  await expect(clone.restore({ toTimeMs: later })).rejects.toMatchObject({
    code: "out-of-range",
    message: expect.stringContaining("--store first "),
  });
});

test("a clone that is level with the original, and claims its place, leaves once the original goes on", async () => {
  const world = new World();
  const production = install(world, world.store);
  await production.write("ab");
  const clone = install(world, world.store.snapshot());
  await clone.write("xy");
  const toTimeMs = await production.write("c");
  await world.run(2 * MINUTE_MS);
  expect([production.name(), clone.name()]).toEqual(["first", expect.stringMatching(/-fork-/)]);
  expect(await world.restore({ store: "first", toTimeMs: toTimeMs - 1000 })).toBe("ab");
  expect([await world.restore({ store: "first" }), await world.restore({ store: clone.name() })]).toEqual([
    "abc",
    "abxy",
  ]);
  await expect(production.restore({ toTimeMs })).rejects.toThrow("several stores");
});

test("a time outside its own range never brings a neighbour's data", async () => {
  const world = new World();
  const toTimeMs = await install(world, newStore(world, "staging"), { location: AWAY }).write("s");
  await world.run(1000);
  const production = install(world, world.store);
  await production.write("p");
  await expect(production.restore({ toTimeMs })).rejects.toMatchObject({ code: "out-of-range" });
  await expect(world.restore({ toTimeMs, runningStore: "first" })).rejects.toMatchObject({ code: "out-of-range" });
  await expect(world.restore({ toTimeMs })).rejects.toThrow("several stores");
  expect(await production.restore({ toTimeMs, store: "staging" })).toBe("s");
});

test("a second restore and a second disaster find the right data, beside a neighbour", async () => {
  const world = new World();
  await install(world, newStore(world, "staging"), { location: AWAY }).write("s");
  const first = install(world, world.store);
  const [early, late] = [await first.write("a"), await first.write("b")];
  first.agent.kill();
  await world.run(1000);

  const second = install(world, newStore(world, "second"));
  await world.run(2000);
  expect(await second.restore()).toBe("ab");
  await second.write("ab");
  await second.recordRestore("first", late);
  await second.write("c");
  expect([await second.restore(), await second.restore({ toTimeMs: early })]).toEqual(["abc", "a"]);
  second.agent.kill();
  await world.run(1000);

  const third = install(world, newStore(world, "third"));
  await world.run(2000);
  expect([await third.restore(), await third.restore({ toTimeMs: early })]).toEqual(["abc", "a"]);
});

test("a recovery elsewhere may have been a rehearsal, so a new store in the first place must choose", async () => {
  const world = new World();
  const production = install(world, world.store);
  await production.write("a");
  production.agent.kill();
  const recovered = install(world, world.store.snapshot(), { location: AWAY });
  await recovered.write("x");
  expect(await recovered.restore()).toBe("ax");
  const third = install(world, newStore(world, "third"));
  await world.run(2000);
  await expect(third.restore()).rejects.toThrow("several stores");
});

test("a chain that is restored to an earlier block goes on in its store", async () => {
  const world = new World();
  const production = install(world, world.store, { hasLog: false });
  const untilMs = await production.write("ab");
  const disks = world.store.snapshot();
  await production.write("cd");
  world.store.startOn(disks, 1);
  await world.run(100);
  await production.recordRestore("first", untilMs);
  await production.write("x");
  expect([production.name(), await production.restore()]).toEqual(["first", "abx"]);
});

test("a chain's agent follows the fork that a backup on request has made, before its own next backup", async () => {
  const world = new World();
  const source = world.store.source({ hasLog: false });
  world.store.write("a");
  const agent = world.start({ source, retentionMs: 4000 });
  await world.run(1000);
  const runtime = { ...systemRuntime, wallMs: world.now };
  const { signal } = new AbortController();
  const { destination } = world;
  const context = { system: "toy", location: HOME, source, destination, runtime, signal, recipients: [] };
  const fork = await claimStore(context, await describeSource(context), { store: "first", reason: "behind" });
  await world.run(5000);
  expect([fork.store, agent.status().store]).toEqual([expect.stringMatching(/^first-fork-/), fork.store]);
});

test("old disks that are restored before the agent has seen them need no choice at the next restore", async () => {
  const world = new World();
  const production = install(world, world.store);
  await production.write("a");
  const disks = world.store.snapshot();
  const untilMs = await production.write("bc");
  production.agent.kill();
  await world.run(1000);
  world.store.startOn(disks, 2);
  for (const value of "bc") world.store.write(value);
  await production.recordRestore("first", untilMs);
  await world.run(1000);
  const restarted = install(world, world.store);
  await restarted.write("xy");
  expect(restarted.name()).toMatch(/^first-fork-/);
  expect([await restarted.restore(), restarted.agent.status().findings.forkedAtMs]).toEqual(["abcxy", null]);
});

test("the last backup with a wallet outlasts the retention, and its loss is reported", async () => {
  const world = new World();
  world.store.keys = ["miner", "alice"];
  const production = install(world, world.store, { hasLog: false });
  const toTimeMs = await production.write("ab");
  world.store.keys = ["miner"];
  await production.write("x".repeat(20));
  expect(await production.restore({ toTimeMs })).toBe("ab");
  expect((await world.listing()).bases.length).toBeLessThan(7);
  expect(production.agent.status().findings.missingKeys).toBe(1);
});

describe("lost objects", () => {
  test.each([
    ["a segment", /\.1-2\..*log$/],
    ["a base backup's file", /values\.json$/],
    ["a manifest", /\.base$/],
  ])(
    "without %s, the agent reports the loss, takes a base backup, and offers only what restores",
    async (_, pattern) => {
      const world = new World();
      const production = install(world, world.store);
      const toTimeMs = await production.write("abc");
      world.objects.delete(world.keys(pattern)[0]);
      await world.run(5 * MINUTE_MS);
      await production.write("d");
      expect(production.agent.status()).toMatchObject({
        state: "ok",
        lastLoss: { message: expect.stringContaining("missing") },
      });
      expect(await production.restore()).toBe("abcd");
      await expect(production.restore({ toTimeMs })).rejects.toThrow(/No backup covers|missing or truncated/);
      expect(await verifyBackups(world.store.system, { destination: world.destination })).toMatchObject({ isOk: true });
    },
  );

  test("until there is a new base backup, only the moments before the hole are claimed; all, once it is filled", async () => {
    const world = new World();
    const production = install(world, world.store);
    const [before, after] = [await production.write("a"), await production.write("bc")];
    const [key] = world.keys(/\.1-2\..*log$/);
    const bytes = world.objects.get(key);
    world.objects.delete(key);
    world.store.before = (call) => call === "takeBase" && Promise.reject(new Error("No base backup."));
    await world.run(5 * MINUTE_MS);
    expect(production.agent.status()).toMatchObject({ state: "failing", restorableAtMs: before });
    await expect(production.restore()).rejects.toThrow("entry 2 of shard 0 is missing");
    world.objects.set(key, bytes);
    await world.run(5 * MINUTE_MS);
    expect(await production.restore({ toTimeMs: after })).toBe("abc");
  });
});

test("a trial restore is recorded, and the agent reports its outcome and when the next is due", async () => {
  const world = new World();
  const agent = world.start({ trialSchedule: every(MINUTE_MS) });
  await world.write("ab");
  const trial = () =>
    verifyBackups(world.store.system, { destination: world.destination, location: HOME, isRecorded: true });
  await trial();
  await world.run(5 * MINUTE_MS);
  const { findings, trialDueAtMs } = agent.status();
  expect(findings).toMatchObject({ trialAtMs: expect.any(Number), hasTrialFailed: false });
  expect(trialDueAtMs).toBeGreaterThan(findings.trialAtMs);
  world.objects.get(world.keys(/values\.json$/)[0])[0]++;
  await trial();
  await world.run(5 * MINUTE_MS);
  expect(agent.status().findings).toMatchObject({ trialAtMs: findings.trialAtMs, hasTrialFailed: true });
});
