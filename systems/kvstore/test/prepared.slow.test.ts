/** An entry that was prepared, on another thread or by a dry run, must have exactly the result that it has without that. */

import { Random } from "@coracle/sim";
import { testSeed } from "@coracle/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { queriesWith } from "../src/server/commands/commands.ts";
import { ScanCursors } from "../src/server/cursors.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { LongWrites } from "../src/server/writes/long-writes.ts";
import { OPERATIONS, operation, transactionOf } from "../src/store/apply/operations.ts";
import { DryRun } from "../src/store/dry-run.ts";
import { decodeEntry, encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { openStore } from "../src/store/store.ts";
import { send, type Words } from "./support/conversation.ts";
import { tempDir } from "./support/fixtures.ts";
import { conversation } from "./support/random-commands.ts";
import { startSolo } from "./support/solo-server.ts";

const LIMITS = workLimitsOf();

/** A store that notes its listener's calls, and how many operations it has run itself. */
async function open() {
  const dir = tempDir();
  const store = await openStore({ dir, query: queriesWith(new ScanCursors(), LIMITS), now: () => 0 });
  const longWrites = new LongWrites(store, LIMITS);
  onTestFinished(async () => {
    await longWrites.stop();
    await store.close();
  });
  const received: unknown[] = [];
  store.tellsNew = true;
  store.onChange = (key, stored, operation, isNew, database) => {
    const args = operation?.code === OPERATIONS.edit.code ? operation.args.join() : "";
    received.push([
      String(key),
      stored?.toString("hex", 0, 8),
      operation?.code,
      operation?.event,
      args,
      isNew,
      database,
    ]);
  };
  const apply = (command: Uint8Array) => store.apply([{ epoch: 1, index: store.applied().index + 1, command }])[0];
  apply(new Uint8Array(0));
  const state = () => ({
    told: received.splice(0),
    rows: [...store.reader().range({})].map(({ key, stored }) => `${key} ${stored.toString("hex")}`),
    facts: [store.reader().size, store.expiring, store.expiries(100), store.nextReap(), store.timeMs],
  });
  const snapshot = async () => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await store.snapshot()).chunks) chunks.push(chunk);
    return Buffer.concat(chunks);
  };
  const { runner } = store.reader() as unknown as { runner: { run(): unknown } };
  return { store, longWrites, apply, state, snapshot, ran: vi.spyOn(runner, "run") };
}

const members = (wordsOf: (n: number) => string[]): string[] =>
  Array.from({ length: 600 }, (_, n) => wordsOf(n)).flat();

/** Collections with parts, which random commands are too short to make. */
const LARGE: Words[] = [
  ["del", "a", "b", "c"],
  ["zadd", "a", ...members((n) => [`${n % 7}`, `m${n}`])],
  ["rpush", "b", ...members((n) => [`item${n}`])],
  ["hset", "c", ...members((n) => [`f${n}`, "v"])],
  ["zadd", "a", "3", "m1", "4", "new"],
  ["rpoplpush", "b", "b"],
  ["zunionstore", "union", "2", "a", "a"],
  ["mset", ...members((n) => [`k${n % 40}`, `${n}`])],
];

/** What a server logs for random commands. */
async function randomOperations(random: Random, runs = 24): Promise<Operation[]> {
  await using solo = await startSolo();
  const propose = vi.spyOn(solo.log, "propose");
  for (let run = 0; run < runs; run++)
    await send(solo.server.port, ...(run % 3 === 0 ? LARGE : []), ...conversation(random, 60), ["reset"]);
  return propose.mock.calls.flatMap(([command]) => decodeEntry(command).operations);
}

it("an entry precomputed on a worker thread gives the same replies, events and rows as a direct apply", {
  timeout: 120_000,
}, async () => {
  const random = new Random(testSeed);
  const operations = await randomOperations(random);
  const [plain, prepared] = [await open(), await open()];
  expect(operations.length).toBeGreaterThan(300);
  for (let timeMs = Date.now(); operations.length > 0; timeMs += 20_000) {
    const isLong = random.chance(0.7);
    const taken = operations.splice(0, random.pick([1, 3, 9]));
    const command = encodeEntry(timeMs, isLong ? taken : [...taken, operation("reap", "5")]);
    // The changes may reach LMDB at any moment of the preparation.
    const flushed = random.chance(0.15) ? prepared.store.flush() : undefined;
    if (isLong) await prepared.longWrites.attempt(command);
    prepared.ran.mockClear();
    expect(prepared.apply(command)).toStrictEqual(plain.apply(command));
    if (isLong) expect(prepared.ran).not.toHaveBeenCalled();
    expect(prepared.state()).toEqual(plain.state());
    await flushed;
  }
  expect((await prepared.snapshot()).equals(await plain.snapshot())).toBe(true);
});

it.each([
  ["commands", (operations) => operations],
  ["transactions", (operations) => [0, 2, 4, 6, 8].map((at) => transactionOf([], operations.slice(at, at + 2)))],
])("the record of a dry run of %s gives the same replies, events and rows as a direct apply", async (_, wrap) => {
  const random = new Random(testSeed);
  const operations = await randomOperations(random, 9);
  const [plain, recorded] = [await open(), await open()];
  let reused = 0;
  for (let timeMs = Date.now(); operations.length > 0; timeMs += 20_000) {
    const taken = random.chance(0.2) ? [operation("reap", "5")] : wrap(operations.splice(0, random.pick([1, 3, 9])));
    const command = encodeEntry(timeMs, taken);
    const dryRun = new DryRun(recorded.store, queriesWith(new ScanCursors(), LIMITS), LIMITS, timeMs);
    const record = dryRun.record(recorded.store);
    for (const one of taken) dryRun.attempt(one);
    const entry = record.entryFor(command, taken);
    if (entry) recorded.store.setPrepared(entry);
    if (random.chance(0.05)) await recorded.store.flush();
    recorded.ran.mockClear();
    expect(recorded.apply(command)).toStrictEqual(plain.apply(command));
    expect(recorded.state()).toEqual(plain.state());
    if (recorded.ran.mock.calls.length === 0) reused++;
  }
  expect(reused).toBeGreaterThan(10);
  expect((await recorded.snapshot()).equals(await plain.snapshot())).toBe(true);
});

it("the record of a dry run is not used for an entry that lacks one of its operations", async () => {
  const { store } = await open();
  const [kept, dropped] = [operation("increment", "n", "1"), operation("increment", "n", "1")];
  const dryRun = new DryRun(store, () => null, LIMITS, 1);
  const record = dryRun.record(store);
  for (const one of [kept, dropped]) dryRun.attempt(one);
  expect(record.entryFor(encodeEntry(1, [kept]), [kept])).toBeUndefined();
});

it("removing a key that is not stored changes no row", async () => {
  const dryRun = new DryRun((await open()).store, () => null, LIMITS, 1);
  dryRun.attempt(operation("remove", "absent"));
  expect(dryRun.space.changedBytes).toBe(0);
});

it("the primary runs a script's writes only once", async () => {
  await using solo = await startSolo();
  await send(solo.server.port, ["set", "n", "1"]);
  const ran = vi.spyOn((solo.store.reader() as unknown as { runner: { run(): unknown } }).runner, "run");
  const [, stored] = await send(solo.server.port, ["eval", "redis.call('incrby', 'n', 41)", "0"], ["get", "n"]);
  expect(stored).toContain("42");
  expect(ran).not.toHaveBeenCalled();
});

it("a precomputed result is not used for another entry, or after another entry was applied", async () => {
  const { longWrites, apply } = await open();
  const add = (by: number) => encodeEntry(1, [operation("increment", "n", String(by))]);
  await longWrites.attempt(add(1));
  expect([apply(add(10)), apply(add(1))]).toEqual([[10n], [11n]]);
  const preparing = longWrites.prepare(add(1));
  await new Promise(setImmediate);
  apply(add(100));
  await preparing;
  expect(apply(add(1))).toEqual([112n]);
});

it("a write computed in the background is computed again if its data changes meanwhile", async () => {
  const { longWrites, apply, ran } = await open();
  const add = encodeEntry(1, [operation("increment", "n", "1")]);
  const attempt = longWrites.attempt(add);
  await new Promise(setImmediate);
  apply(add);
  await attempt;
  expect(apply(add)).toEqual([2n]);
  expect(ran).toHaveBeenCalledTimes(1);
});
