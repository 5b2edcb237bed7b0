/**
 * Replaces the whole content of a store. The new content is gathered beside the current one. The result is compared
 * with a map in memory, with restarts, crashes and copies in between.
 */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { OK } from "../src/reply.ts";
import { operation } from "../src/store/apply/operations.ts";
import { restoreOperation } from "../src/store/apply/staged-restore.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { storedValue, valueIn } from "../src/store/encoding/value.ts";
import { openStore } from "../src/store/store.ts";
import { tempDir } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

// Hundreds of stores are opened and flushed; a busy disk takes its time.
vi.setConfig({ testTimeout: 120_000 });

const START = 1_700_000_000_000;
const NEVER_MS = 1e9;
const SOON = { timeout: 30_000, interval: 10 };
let dir: string;
let clock = START;

beforeEach(() => {
  dir = tempDir();
  clock = START;
});

async function open(name, writeDelayMs = NEVER_MS) {
  const store = await openStore({ dir: join(dir, name), now: () => clock, writeDelayMs });
  onTestFinished(() => store.close());
  return store;
}
const entry = (epoch, index, ...operations) => ({ epoch, index, command: encodeEntry(clock, operations) });
const stored = (text, expiresAt) => storedValue(Buffer.from(text), expiresAt);
const rows = (store) =>
  Object.fromEntries(
    [...store.reader().range({})].map(({ key, stored }) => [key.toString(), valueIn(stored).toString()]),
  );
const put = (key, text) => operation("put", key, stored(text));
const begin = (id) => restoreOperation("begin", id);
const add = (id, number, ...pairs) => restoreOperation("add", id, [String(number), ...pairs]);
const finish = (id, parts) => restoreOperation("finish", id, [String(parts)]);

/** Applies each operation as an entry of its own. */
function feed(store, ...operations) {
  return operations.map((one) => store.apply([entry(1, store.applied().index + 1, one)])[0][0]);
}

/** The simplest model of what the store should contain. */
class Twin {
  live = new Map();
  staged = undefined;
  done = new Map();

  enter(epoch) {
    if (this.staged?.epoch === epoch) return;
    if (this.staged?.isResumable) this.staged.isSuspended = true;
    else this.staged = undefined;
  }
  resume(id, epoch) {
    if (!this.staged?.isResumable) this.begin(id, epoch);
    Object.assign(this.staged, { id, epoch, isResumable: true, isSuspended: false });
    return [this.staged.parts, ""];
  }
  isAt(id, parts) {
    return this.staged?.id === id && this.staged.parts === parts && !this.staged.isSuspended;
  }
  begin(id, epoch) {
    this.staged = { id, epoch, parts: 0, keys: 0, rows: new Map() };
    return OK;
  }
  add(id, number, pairs) {
    if (!this.isAt(id, number)) return "gone";
    for (const [key, text] of pairs) this.staged.rows.set(key, text);
    this.staged.parts++;
    this.staged.keys += pairs.length;
    return OK;
  }
  finish(id, parts) {
    if (this.done.has(id)) return this.done.get(id);
    if (!this.isAt(id, parts)) return "gone";
    this.live = this.staged.rows;
    this.done.set(id, this.staged.isResumable ? this.live.size : this.staged.keys);
    this.staged = undefined;
    return this.done.get(id);
  }
}

/** Returns a random operation, and a function that does the same to the twin. */
function anyStep(pick, epoch, ids, step) {
  const key = `k${pick(9)}`;
  const id = ids.at(-1 - pick(Math.min(2, ids.length)));
  const choices = [
    () => [put(key, `v${step}`), (twin) => void twin.live.set(key, `v${step}`)],
    () => [operation("remove", key), (twin) => void twin.live.delete(key)],
    () => [operation("clear"), (twin) => void twin.live.clear()],
    () => {
      ids.push(`r${step}`);
      return [begin(`r${step}`), (twin) => twin.begin(`r${step}`, epoch)];
    },
    ...Array(2).fill(() => {
      ids.push(`r${step}`);
      return [restoreOperation("resume", `r${step}`), (twin) => twin.resume(`r${step}`, epoch)];
    }),
    () => [
      restoreOperation("suspend", id),
      (twin) => {
        if (twin.staged?.id === id) twin.staged.isSuspended = true;
      },
    ],
    ...Array(5).fill(() => [
      { add: key },
      (twin) =>
        twin.add(id, twin.staged?.parts ?? 0, [
          [key, `s${step}`],
          [`s${step}`, "x"],
        ]),
    ]),
    ...Array(2).fill(() => [{ finish: true }, (twin) => twin.finish(id, twin.staged?.parts ?? 0)]),
    () => [
      restoreOperation("drop", id),
      (twin) => {
        if (twin.staged?.id === id) twin.staged = undefined;
      },
    ],
  ];
  const [what, change] = choices[pick(choices.length)]();
  return { id, change, toOperation: (twin) => toOperation(what, id, twin.staged?.parts ?? 0, step) };
}

function toOperation(what, id, parts, step) {
  if (what.add) return add(id, parts, what.add, stored(`s${step}`), `s${step}`, stored("x"));
  return what.finish ? finish(id, parts) : what;
}

it.each([1, 3])(
  "a store with staged restores matches a model across restarts, crashes and snapshots (seed %i)",
  async (seed) => {
    const pick = seededRandom(seed);
    const [twin, log, ids] = [new Twin(), [], ["none"]];
    let [store, name, epoch, swaps] = [await open("0"), "0", 1, 0];
    const ways = {
      restart: async () => {
        await store.close();
        return open(name);
      },
      crash: async (next) => {
        await cp(join(dir, name), join(dir, next), { recursive: true });
        await store.close();
        const found = await open(next);
        found.apply(log.slice(found.applied().index));
        return found;
      },
      join: async (next) => {
        const { at, chunks } = await store.snapshot();
        const copy = await open(next);
        await copy.restore(at, chunks);
        await store.close();
        return copy;
      },
    };
    for (let step = 1; step <= 160; step++) {
      if (pick(20) === 0) epoch++;
      twin.enter(epoch);
      const { change, toOperation } = anyStep(pick, epoch, ids, step);
      const next = entry(epoch, step, toOperation(twin));
      const before = twin.live;
      const expected = change(twin);
      log.push(next);
      const [[reply]] = store.apply([next]);
      if (expected === "gone") expect(reply.message).toMatch(/^GONE/);
      else if (expected !== undefined) expect(reply).toEqual(expected);
      if (twin.live !== before) swaps++;
      if (pick(10) === 0) await store.flush();
      if (pick(16) === 0) {
        const path = Object.keys(ways)[pick(3)];
        store = await ways[path](`${step}`);
        name = path === "restart" ? name : `${step}`;
      }
      expect(rows(store)).toEqual(Object.fromEntries([...twin.live].sort()));
      expect(store.reader().size).toBe(twin.live.size);
    }
    expect(swaps).toBeGreaterThan(1);
  },
);

it("a staged restore is invisible until its final step, then shows all values with their TTLs", async () => {
  const store = await open("one");
  const [binary, long] = [Buffer.from([0, 255, 13, 10]), Buffer.alloc(3_000_000, "x")];
  feed(store, put("old", "1"), operation("put", "gone", stored("1", clock + 5)), begin("r"));
  feed(store, add("r", 0, binary, storedValue(binary), "", stored(""), "soon", stored("v", clock + 1000)));
  feed(store, add("r", 1, "long", storedValue(long)), restoreOperation("extend", "r", ["2", "long", long]));
  expect(store.reader().size).toBe(2);
  expect(store.nextExpiry()).toBe(clock + 5);
  expect(store.staged).toMatchObject({ id: "r", parts: 3, keys: 4 });
  expect(feed(store, finish("r", 3), finish("r", 3))).toEqual([4, 4]);
  for (const isWritten of [false, true]) {
    if (isWritten) await store.flush();
    const space = store.reader();
    expect([space.size, store.expiring, store.nextExpiry()]).toEqual([4, 1, clock + 1000]);
    expect(space.get(binary)).toEqual(storedValue(binary));
    expect(space.get(Buffer.from("long"))?.equals(storedValue(Buffer.concat([long, long])))).toBe(true);
    expect(space.get(Buffer.from("old"))).toBeUndefined();
  }
  clock += 1000;
  expect(store.reader().get(Buffer.from("soon"))).toBeUndefined();
  expect(feed(store, operation("reap", "10"))).toEqual([1]);
});

it("a staged restore deletes the replaced data incrementally, and reuses its space", async () => {
  const store = await open("swept", 1);
  const many = (text) =>
    Array.from({ length: 30_000 }, (_, n) => [
      `key${n}`,
      stored(text.repeat(10), n % 2 ? clock + 1e6 : undefined),
    ]).flat();
  feed(store, operation("put", ...many("old")));
  await store.flush();
  feed(store, begin("r"), add("r", 0, ...many("new")), finish("r", 1));
  await store.flush();
  expect(store.written.size).toBe(30_000);
  const { reusableBytes } = store.use;
  await expect.poll(() => store.use.reusableBytes, SOON).toBeGreaterThan(reusableBytes + 2_000_000);
  expect(store.reader().size).toBe(30_000);
  expect(rows(store).key7).toBe("new".repeat(10));
  // A backup contains only data, so that earlier versions can read it.
  const parts = [];
  for await (const chunk of (await store.backup()).chunks) parts.push(chunk);
  expect(Buffer.concat(parts).includes("replaced")).toBe(false);
});
