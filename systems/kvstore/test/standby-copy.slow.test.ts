/** A standby's copies, fed with the logs of real members. */
import { cp, mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { dataFileIn } from "@coracle/base/lmdb";
import { seedCount, until } from "@coracle/testing";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { contentOf } from "../src/archive/replay.ts";
import { loadCopy, openCopy } from "../src/archive/standby/copy.ts";
import { ownSlots } from "../src/shards/record.ts";
import { countSlots, SLOTS } from "../src/shards/slot.ts";
import { OPERATIONS, operation } from "../src/store/apply/operations.ts";
import { decodeEntry, encodeEntry } from "../src/store/encoding/entry.ts";
import { valueIn } from "../src/store/encoding/value.ts";
import { PAGES_FORMAT } from "../src/store/page-copy/pieces.ts";
import { openStore } from "../src/store/store.ts";
import { systemOf } from "./support/archive.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { callOn, ShardedStore } from "./support/shards.ts";

const disk = vi.hoisted(() => ({ freeBytes: undefined as number | undefined }));
vi.mock("@coracle/base/disk", async (original) => {
  const real = await original<typeof import("@coracle/base/disk")>();
  const diskSpace = async (dir: string) => {
    const space = await real.diskSpace(dir);
    return { ...space, freeBytes: disk.freeBytes ?? space.freeBytes };
  };
  return { ...real, diskSpace };
});

const root = await mkdtemp(join(tmpdir(), "kvstore-standby-"));
afterAll(() => rm(root, { recursive: true }));

const { signal } = new AbortController();
const JOB = { id: "ab".repeat(16), store: "promoted", source: { store: "source", timeMs: 0 }, bases: [] };
const ORIGIN = { base: { position: { epoch: 0, index: 0 }, files: [] } };
const optionsOf = (shard = 0) => ({ shard, stateFolder: "state", reserveBytes: 64 * 2 ** 20 });

async function newCopy(history: object = ORIGIN, shard = 0) {
  const dir = await mkdtemp(join(root, "copy-"));
  await loadCopy(optionsOf(shard), { dir, signal, onChecked() {} }, history);
  return { dir, copy: await openCopy(optionsOf(shard), dir) };
}

const entryOf = (index: number, ...operations) => ({ epoch: 1, index, timeMs: 1, data: encodeEntry(1, operations) });
const appending = (index: number) => entryOf(index, operation("append", `key-${index}`, "value"));
const factsOf = (...copies) => copies.map(({ details }, shard) => ({ shard, details }));
const scrub = (copy) => copy.scrub(signal, () => {});

async function baseOf(dir: string, change = (bytes: Buffer) => bytes) {
  const store = await openStore({ dir: join(dir, "state") });
  const { digest } = await contentOf(store);
  const { at: position, chunks } = await store.snapshot("a test", PAGES_FORMAT);
  const pieces: Buffer[] = [];
  for await (const chunk of chunks) pieces.push(Buffer.from(chunk));
  await store.close();
  const read = async function* () {
    yield change(Buffer.concat(pieces));
  };
  return { base: { position, digest, files: ["data.kvpages"] }, read };
}

test("copies from different bases have one digest, which later entries don't change once the scrub has begun", async () => {
  const first = await newCopy();
  await first.copy.apply([1, 2].map(appending), []);
  await first.copy.close();
  const second = await newCopy(await baseOf(first.dir));
  const [a, b] = [await openCopy(optionsOf(), first.dir), second.copy];
  for (const copy of [a, b]) await copy.apply([appending(3)], []);
  let applied: Promise<void> | undefined;
  const digest = await a.scrub(signal, () => {
    applied = a.apply([appending(4)], []).then(() => a.flush());
  });
  await applied;
  expect(await scrub(b)).toBe(digest);
  expect(await scrub(a)).not.toBe(digest);
  await Promise.all([a.close(), b.close()]);
});

test("a sealed copy is sealed again with the same result, and follows no further", async () => {
  const { dir, copy } = await newCopy();
  await copy.apply([1, 2].map(appending), []);
  const shards = factsOf(copy);
  const staged = await copy.seal(JOB, shards);
  const again = await openCopy(optionsOf(), dir);
  expect([again.position.index, factsOf(again)]).toEqual([2, JSON.parse(JSON.stringify(shards))]);
  await expect(again.apply([appending(3)], [])).rejects.toMatchObject({ code: "damaged" });
  expect(await again.seal(JOB, shards)).toEqual(staged);
});

test("an entry or a base of a later release asks for an upgrade, and leaves the copy whole", async () => {
  const refusal = { code: "refused", message: expect.stringContaining("upgrade the standby first") };
  const { dir, copy } = await newCopy();
  await copy.apply([appending(1)], []);
  await copy.flush();
  const later = entryOf(2, operation("append", "half", "done"), { code: 250, args: [] });
  await expect(copy.apply([later], [])).rejects.toMatchObject(refusal);
  await copy.close();
  const again = await openCopy(optionsOf(), dir);
  expect([again.position.index, again.details.keys]).toEqual([1, 1]);
  await again.close();
  await expect(newCopy(await baseOf(dir, (bytes) => bytes.fill(2, 7, 8)))).rejects.toMatchObject(refusal);
  const { base } = await baseOf(dir);
  await expect(newCopy({ base: { ...base, files: ["data.next"] } })).rejects.toMatchObject(refusal);
});

test("a copy that is spoilt or gone counts as damaged", async () => {
  const { dir, copy } = await newCopy();
  await copy.apply([entryOf(1, operation("append", "key", "a value to find"))], []);
  await copy.flush();
  await using file = await open(dataFileIn(join(dir, "state")), "r+");
  await file.write("A", (await file.readFile()).indexOf("a value to find"));
  await expect(scrub(copy)).rejects.toMatchObject({ code: "damaged" });
  await copy.close();
  await expect(openCopy(optionsOf(), dir)).rejects.toMatchObject({ code: "damaged" });
  await expect(openCopy(optionsOf(), join(root, "none"))).rejects.toMatchObject({ code: "damaged" });
});

test("on a disk that is nearly full, a copy takes no entry, but can be sealed", async () => {
  onTestFinished(() => {
    disk.freeBytes = undefined;
  });
  const { copy } = await newCopy();
  await copy.apply([appending(1)], []);
  disk.freeBytes = 2 ** 20;
  await expect(copy.apply([appending(2)], [])).rejects.toMatchObject({ code: "full" });
  expect(copy.position.index).toBe(1);
  expect((await copy.seal(JOB, factsOf(copy))).digest).toMatch(/^2:1000001:1:0:/);
});

test("a partial survey lists the members that answer, also those with data, and names the rest", async () => {
  await using store = await ShardedStore.create({ shards: 2, wanted: 2 });
  await store.balanced();
  await callOn(await store.ownerOf("b"), "SET", "b", "data");
  await store.groups[1].members[0].stop();
  const survey = await systemOf(store).install.survey(undefined, signal, { isPartial: true });
  expect(survey).toMatchObject({ members: [{ id: "kvstore-0", shard: 0 }], missing: ["shard 1 does not answer"] });
});

test("a member of a standby does not count as occupied while it copies its empty primary", async () => {
  await using store = await ShardedStore.create({ shards: 1, firstLoad: { isAwaited: true, isStandby: true } });
  const member = await store.primary(0);
  const kind = async () => JSON.parse(String(await callOn(member, "ARCHIVE", "STANDBY"))).kind;
  // A founder has no data id at first.
  await until(() => member.replica.log.dataId !== undefined, "the group to be founded");
  expect(await kind()).toBe("waiting");
  const isRestoring = vi.spyOn(member.replica.store, "isRestoring", "get").mockReturnValue(true);
  expect(await kind()).toBe("starting");
  isRestoring.mockRestore();
});

const KEYS = Array.from({ length: 40 }, (_, i) => `key-${i}`);

/** The logs of a store that gets shards, and is resharded twice. Each key grows by a byte with each write. */
async function recordLogs() {
  await using store = await ShardedStore.create({ shards: 3 });
  for (const key of KEYS) await callOn(await store.primary(0), "APPEND", key, "x");
  for (const wanted of [3, 1, 2]) {
    let isBalanced = false;
    store.want(wanted);
    const balanced = store.balanced().then(() => {
      isBalanced = true;
    });
    // A write that meets a move is refused, and is in no log.
    for (let i = 0; !isBalanced; i++)
      await callOn(await store.ownerOf(KEYS[i % KEYS.length]), "APPEND", KEYS[i % KEYS.length], "x").catch(() => {});
    await balanced;
  }
  const logOf = async ({ members: [{ replica }] }) => {
    await until(() => replica.log.canRead(), "a primary");
    const { entries } = await replica.log.readCommitted(1, 2 ** 30);
    return entries.map(({ command, ...position }) => ({ ...position, data: Buffer.from(command) }));
  };
  return await Promise.all(store.groups.map(logOf));
}

const decoded = ({ data }) => (data.length > 0 ? decodeEntry(data) : { timeMs: 0, operations: [] });
const stepsIn = (entry): string[] =>
  decoded(entry).operations.flatMap(({ code, args }) =>
    code === OPERATIONS.slots.code ? JSON.parse(String(args[0])).type : [],
  );
const writesTo = (key: string, entries): number =>
  entries
    .flatMap((entry) => decoded(entry).operations)
    .filter(({ code, args }) => code === OPERATIONS.append.code && String(args[0]) === key).length;

/** Each shard's keys once it is promoted, with their lengths. */
async function promote(logs, emptyDir: string) {
  const dirs = await Promise.all(logs.map(() => mkdtemp(join(root, "cut-"))));
  for (const dir of dirs) await cp(emptyDir, dir, { recursive: true });
  const copies = await Promise.all(dirs.map((dir, shard) => openCopy(optionsOf(shard), dir)));
  const indexes = () => copies.map(({ position }) => position.index);
  for (let before = ""; before !== String(indexes());) {
    before = String(indexes());
    const shards = factsOf(...copies);
    for (const [shard, copy] of copies.entries()) await copy.apply(logs[shard].slice(copy.position.index), shards);
  }
  const [shards, applied] = [factsOf(...copies), indexes()];
  await Promise.all(copies.map((copy) => copy.seal(JOB, shards)));
  const read = async (dir: string) => {
    const store = await openStore({ dir: join(dir, "state") });
    const { ownership } = store;
    const rows = Array.from(ownership.rows.rows({}), ({ key, stored }) => ({
      ...{ key: String(key), length: valueIn(stored).length, isOwn: !ownership.isForeign(key) },
    }));
    const { record } = ownership;
    await store.close();
    return { record, rows };
  };
  return { applied, promoted: await Promise.all(dirs.map(read)) };
}

test("wherever the logs of a resharding are cut, each key is in one shard, with all writes that were copied", async () => {
  const logs = await recordLogs();
  const empty = await newCopy();
  await empty.copy.close();
  const releases = logs.flatMap((log, shard) =>
    log.filter((entry) => stepsIn(entry).includes("release")).map((entry) => ({ entry, shard })),
  );
  let waits = 0;
  for (let seed = 1; seed <= seedCount(9); seed++) {
    const random = seededRandom(seed);
    const release = releases[random(releases.length)];
    const { timeMs } = decoded(release.entry);
    const lastBefore = (log, step: string) =>
      log.findLastIndex((entry) => decoded(entry).timeMs <= timeMs && stepsIn(entry).includes(step));
    // In turn, the source's archive is ahead of the others, behind them, and about level with them.
    const ends = logs.map((log, shard) => {
      const at = shard === release.shard ? release.entry.index : lastBefore(log, "stage");
      const lead = shard === release.shard ? [1 + random(100), -1 - random(20)] : [-random(5), 2 + random(100)];
      return Math.max(shard === 0 ? KEYS.length + 1 : 0, at + (lead[seed % 3] ?? random(5) - 1));
    });
    const cut = logs.map((log, shard) => log.slice(0, ends[shard]));
    const { applied, promoted } = await promote(cut, empty.dir);
    const what = `seed ${seed}, cut at ${ends}, applied ${applied}`;
    if (applied.some((index, shard) => index < cut[shard].length)) waits++;
    expect(countSlots(promoted.flatMap(({ record }) => ownSlots(record))), what).toBe(SLOTS);
    for (const { record, rows } of promoted) {
      expect([record.storeId, record.incoming, record.outgoing], what).toEqual(["promoted", undefined, undefined]);
      expect(record.hasLeftovers || rows.every(({ isOwn }) => isOwn), what).toBe(true);
    }
    const served = promoted.flatMap(({ rows }) => rows.filter(({ isOwn }) => isOwn));
    expect(served.map(({ key }) => key).sort(), what).toEqual(KEYS.toSorted());
    const copied = logs.flatMap((log, shard) => log.slice(0, applied[shard]));
    for (const { key, length } of served)
      expect(length, `${what}: ${key}`).toBeGreaterThanOrEqual(writesTo(key, copied));
  }
  expect(waits).toBeGreaterThan(0);
});
