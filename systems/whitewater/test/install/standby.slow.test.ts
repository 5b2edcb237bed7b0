/** A member's copy for a standby, on a real disk, beside a store that plays the source. */
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { crc32 } from "node:zlib";
import { tempDir, until } from "@coracle/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { withAuthInfo } from "../../src/accounts/commands.ts";
import { localBackupOf } from "../../src/install/copy.ts";
import { MemberCopies } from "../../src/install/standby/copies.ts";
import { backupPart } from "../../src/store/backup-restore.ts";
import { withTime } from "../../src/store/command-time.ts";
import { encodeCommand } from "../../src/store/commands.ts";
import { frame, lengthPrefix, magic } from "../../src/store/frames.ts";
import { capture, write } from "../../src/store/snapshot.ts";
import { digestSnapshot } from "../../src/store/snapshot-digest.ts";
import { createStore } from "../../src/store/store.ts";

const root = tempDir(beforeAll, afterAll);
const { signal } = new AbortController();
const MIB = 1 << 20;
const job = { id: "job" };
const big = Buffer.alloc(MIB, "x");
const UNKNOWN_FIELD = Buffer.from([0xf8, 0x07, 1]);

function source() {
  const store = createStore();
  const log = [];
  const add = async (data) => {
    const index = log.push({ index: log.length + 1, epoch: 2 + Math.floor(log.length / 4), data });
    return (await store.apply([{ index, term: 1, command: data }]))[0];
  };
  const run = (name, request = {}) => add(withTime(encodeCommand(name, request), 1000));
  const base = async () => {
    const bytes = await buffer(store.snapshot().chunks);
    const { epoch, index } = log.at(-1) ?? { epoch: 0, index: 0 };
    return { bytes, position: { epoch, index }, digest: await digestSnapshot(Readable.from([bytes])) };
  };
  return { store, log, add, run, base };
}

async function member({ totalBytes = 4096 * MIB, quotaBytes = 0, dir = "" } = {}) {
  const disk = { freeBytes: Number.POSITIVE_INFINITY };
  const room = () => ({ memory: { totalBytes, heapBytes: totalBytes / 2 }, quotaBytes });
  const copies = new MemberCopies({ store: createStore(), room, freeBytes: async () => disk.freeBytes });
  dir ||= await mkdtemp(join(root, "copy-"));
  const load = ({ bytes, ...base }) =>
    copies.load(
      { dir, signal, onChecked() {} },
      { base: { ...base, files: ["snapshot"] }, read: () => Readable.from([bytes]) },
    );
  const open = async () => {
    const copy = await copies.open(dir);
    onTestFinished(() => copy.close());
    return copy;
  };
  const start = (base) => load(base).then(open);
  return { copies, dir, disk, load, open, start };
}

const catchUp = (copy, { log }) => copy.apply(log.slice(copy.position.index), []);
const scrub = (copy) => copy.scrub(signal, () => {});
const digestOf = (state) => digestSnapshot(write(0, capture(state)));

it("follows leases, compactions, alarms, users and a restore, through restarts and from any base", async () => {
  const from = source();
  const { run, add } = from;
  const body = backupPart.encode({
    totals: { revision: 50 },
    leases: [{ id: 9n, ttl: 5 }],
    versions: [{ key: "restored", createRevision: 7, modRevision: 7, version: 1, lease: 9n }],
  });
  const steps = [
    () => run("leaseGrant", { id: 7n, ttl: 2 }),
    () => run("put", { key: "a", lease: 7n }),
    () => add(new Uint8Array()),
    () => run("deleteRange", { key: "a" }),
    () => run("compact", { revision: 3 }),
    () => run("alarm", { action: 1, memberId: 1n, alarm: 1 }),
    () => run("put", { key: "refused for space" }),
    () => run("alarm", { action: 2 }),
    () => run("restoreBeginBackup", { id: "r" }),
    () => run("restorePart", { id: "r", body }),
    () => run("restoreFinish", { id: "r", parts: 1, sum: crc32(body), marksStaleLeases: true }),
    () => run("userAdd", { name: "root" }),
    () => run("userGrantRole", { user: "root", role: "root" }),
    () => run("authEnable"),
    () => run("put", { key: "refused without a user" }),
    () => add(withTime(withAuthInfo(encodeCommand("put", { key: "b" }), { user: "root", revision: 99 }), 1000)),
  ];
  const first = await member();
  let copy = await first.start(await from.base());
  const digests = new Set();
  for (const step of steps) {
    await step();
    await catchUp(copy, from);
    await copy.close();
    copy = await first.open();
    const late = await (await member()).start(await from.base());
    expect(copy.position).toEqual(late.position);
    expect(await scrub(copy)).toBe(await scrub(late));
    digests.add(await scrub(copy));
  }
  // Raft's entry and the two refused writes change nothing, and the alarm's end restores a state.
  expect(digests.size).toBe(steps.length - 4);
  expect(copy.details).toBe("2 keys as of revision 51");
  const sealed = await copy.seal(job, []);
  const state = await first.copies.takeSealed({ job, dir: first.dir, copy: sealed });
  expect(await digestOf(state)).toBe((await from.base()).digest);
});

it("writes a snapshot once the log outgrows the last one, and drops that log", async () => {
  const from = source();
  const { dir, start, open } = await member();
  const copy = await start(await from.base());
  const segments = async () => (await readdir(join(dir, "log"))).sort().join();
  const [firstSegment] = (await segments()).split(",");
  for (let n = 0; n < 6; n++) await from.run("put", { key: "a", value: big });
  await from.run("compact", { revision: 7 });
  await copy.apply(from.log.slice(0, 3), []);
  await copy.apply(from.log.slice(3, 6), []);
  await catchUp(copy, from);
  await until(async () => (await readFile(join(dir, "snapshot"))).length > 5 * MIB);
  for (let n = 0; n < 8; n++) await from.run("put", { key: "b", value: big });
  await until(async () => {
    await catchUp(copy, from);
    return !(await segments()).includes(firstSegment);
  });
  const digest = await scrub(copy);
  await copy.close();
  const reopened = await open();
  expect([reopened.position, await scrub(reopened)]).toEqual([(await from.base()).position, digest]);
});

it("a scrub's digest leaves out the entries that come while it runs", async () => {
  const from = source();
  await from.run("put", { key: "a", value: big });
  const copy = await (await member()).start(await from.base());
  const before = await scrub(copy);
  await from.run("deleteRange", { key: "a" });
  await from.run("compact", { revision: 3 });
  let applying: Promise<void>;
  expect(await copy.scrub(signal, () => (applying = catchUp(copy, from)))).toBe(before);
  await applying;
  expect(await scrub(copy)).not.toBe(before);
});

it.each(["snapshot", "log"])("a changed byte in the %s is damage, to a scrub and after a restart", async (part) => {
  const from = source();
  await from.run("put", { key: "in the snapshot" });
  const { dir, start, open } = await member();
  const copy = await start(await from.base());
  await from.run("put", { key: "in the log" });
  await catchUp(copy, from);
  const names = await readdir(dir, { recursive: true });
  for (const name of names.filter((each) => each !== "log")) {
    const bytes = await readFile(join(dir, name));
    const at = bytes.indexOf(`in the ${part}`);
    if (at >= 0) await writeFile(join(dir, name), bytes.fill("X", at, at + 1));
  }
  await expect(scrub(copy)).rejects.toMatchObject({ code: "damaged" });
  await copy.close();
  await expect(open()).rejects.toMatchObject({ code: "damaged" });
});

const laterRelease = { code: "refused", message: expect.stringContaining("upgrade the standby first") };

it.each([
  ["command", Buffer.from([200])],
  ["command of a user", withAuthInfo(Buffer.from([200]), { user: "root", revision: 1 })],
  ["field", Buffer.concat([encodeCommand("restoreBegin", { id: "r" }), UNKNOWN_FIELD])],
])("stops before a %s of a later release", async (_, data) => {
  const from = source();
  const copy = await (await member()).start(await from.base());
  // What a client has added to its request is not the release's.
  await from.add(Buffer.concat([encodeCommand("put", { key: "a" }), UNKNOWN_FIELD]));
  await catchUp(copy, from);
  await from.add(data);
  await expect(catchUp(copy, from)).rejects.toMatchObject(laterRelease);
  expect(copy.position.index).toBe(1);
});

it("tells a base backup of a later release from a damaged one", async () => {
  const base = await source().base();
  const content = Buffer.concat([frame.encode({ totals: { revision: 1 } }), UNKNOWN_FIELD]);
  const end = frame.encode({ end: { frames: 1, sum: crc32(content) } });
  const withField = Buffer.concat([magic, lengthPrefix(content), content, lengthPrefix(end), end]);
  const { load } = await member();
  for (const bytes of [withField, Buffer.from("WHITEWATER-3\nanything")])
    await expect(load({ ...base, bytes })).rejects.toMatchObject(laterRelease);
  for (const change of [{ bytes: base.bytes.subarray(0, -1) }, { digest: "another" }])
    await expect(load({ ...base, ...change })).rejects.toMatchObject({ code: "damaged" });
});

it("stops short of the memory limit, and opens again with what had fitted", async () => {
  const from = source();
  const small = await member({ totalBytes: 8 * MIB });
  const copy = await small.start(await from.base());
  for (let n = 0; n < 6; n++) await from.run("put", { key: `${n}`, value: big });
  await copy.apply(from.log.slice(0, 2), []);
  await expect(catchUp(copy, from)).rejects.toThrow("as much memory as the source's");
  await expect(copy.seal(job, [])).rejects.toThrow("memory");
  await copy.close();
  expect((await small.open()).details).toBe("2 keys as of revision 3");
  await expect((await member({ totalBytes: 8 * MIB })).load(await from.base())).rejects.toThrow("memory");
  const large = await member();
  await large.load(await from.base());
  await expect((await member({ totalBytes: 8 * MIB, dir: large.dir })).open()).rejects.toMatchObject({
    code: "refused",
  });
});

it("keeps the disk space that its promotion needs, and goes on once there is more", async () => {
  const from = source();
  await from.run("put", { key: "a", value: big });
  const { disk, start } = await member({ quotaBytes: 1.5 * MIB });
  const copy = await start(await from.base());
  await from.run("put", { key: "b", value: big });
  disk.freeBytes = 1.5 * MIB;
  await expect(catchUp(copy, from)).rejects.toMatchObject({ code: "full" });
  expect(copy.details).toBe("1 key as of revision 2");
  disk.freeBytes = 4 * MIB;
  await catchUp(copy, from);
  expect(copy.details).toMatch(/^2 keys .* QUOTA_MIB/);
});

it("a promotion takes the store that is in memory, or after a restart the disk's, and leaves the closing behind", async () => {
  const from = source();
  const { copies, dir, start } = await member();
  const copy = await start(await from.base());
  await from.run("leaseGrant", { id: 7n, ttl: 5 });
  await from.run("put", { key: "a", lease: 7n });
  await from.run("setClosed", { reason: "moved" });
  await from.run("put", { key: "in flight" });
  await catchUp(copy, from);
  const order = { job, dir, copy: await copy.seal(job, []) };

  const restarted = (await member({ dir })).copies;
  const other = { ...order, copy: { digest: `${order.copy.digest}0` } };
  await expect(restarted.takeSealed(other)).rejects.toMatchObject({ code: "corrupt" });
  const fromDisk = await restarted.takeSealed(order);
  await rm(dir, { recursive: true });
  const fromMemory = await copies.takeSealed(order);
  expect(await digestOf(fromMemory)).toBe(await digestOf(fromDisk));

  const promoted = source();
  await promoted.run("restoreBeginBackup", { id: "job", isLocal: true });
  promoted.store.stageLocally(promoted.store.stagedRestore, localBackupOf(fromMemory, 5000));
  expect(await promoted.run("restoreFinish", { id: "job" })).toMatchObject({ keys: 1, revision: 5_000_000 });
  expect([...promoted.store.lease(7n).keys]).toEqual(["a"]);
  expect(promoted.store.closedReason).toBeUndefined();
});
