/** The log is cut once a flush has resolved, so the data file must have everything by then. */
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { diskFull } from "../src/store/lmdb/disk-errors.ts";
import { openStore } from "../src/store/store.ts";
import { LmdbWriter } from "../src/store/writer/lmdb-writer.ts";

const value = storedValue(Buffer.from("1"));

async function open(dir: string, options = {}) {
  const store = await openStore({ dir, writeDelayMs: 1e9, ...options });
  onTestFinished(async () => {
    await store.close();
    rmSync(dir, { recursive: true });
  });
  return store;
}

async function storeWithChange() {
  const dir = mkdtempSync(join(tmpdir(), "kvstore-flush-"));
  const store = await open(dir);
  store.apply([{ epoch: 1, index: 1, command: encodeEntry(Date.now(), [operation("put", "a", value)]) }]);
  return { dir, store };
}

it("a change survives a crash once the store has been flushed", async () => {
  const { dir, store } = await storeWithChange();
  await store.flush();
  cpSync(dir, `${dir}-crashed`, { recursive: true });
  const restarted = await open(`${dir}-crashed`);
  expect(restarted.applied().index).toBe(1);
  expect(restarted.reader().get(Buffer.from("a"))).toEqual(value);
});

it("a flush fails if the disk has no room for the changes", async () => {
  const { dir, store } = await storeWithChange();
  using write = vi.spyOn(LmdbWriter.prototype, "write");
  write.mockImplementationOnce((_, done) => void setImmediate(done, diskFull(dir)));
  await expect(store.flush()).rejects.toMatchObject({ code: "disk-full" });
});

const setField = (name: string) => operation("edit", "hset", "hash", name, "value");
const setString = (name: string) => operation("put", name, value);

it.each([
  ["strings that keep changing", 10, setString, Infinity],
  ["strings that stop changing", 1, setString, 0],
  ["a large hash that keeps changing", 10, setField, Infinity],
  ["a large hash that changes for three delays", 4, setField, 3],
])("the background flush of %s begins after %i times writeDelayMs", async (_, expected, change, busyDelays) => {
  const store = await open(mkdtempSync(join(tmpdir(), "kvstore-flush-")), { writeDelayMs: 500 });
  const write = vi.spyOn(LmdbWriter.prototype, "write");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    write.mockRestore();
  });
  const apply = (count: number) => {
    const changes = Array.from({ length: count }, (_, i) => change(`name:${i}`));
    store.apply([{ epoch: 1, index: store.applied().index + 1, command: encodeEntry(Date.now(), changes) }]);
  };
  // More than those of a light load, which may wait longer.
  apply(10_000);
  let delays = 0;
  for (; write.mock.calls.length === 0 && delays < 20; delays++) {
    if (delays < busyDelays) apply(1);
    vi.advanceTimersByTime(500);
  }
  expect(delays).toBe(expected);
});

it("the thread that starts with a store serves it while it catches up, and afterwards", async () => {
  const dir = mkdtempSync(join(tmpdir(), "kvstore-flush-"));
  const store = await open(dir, { startsWriter: true });
  const onWorker = vi.fn();
  process.on("worker", onWorker);
  onTestFinished(() => void process.off("worker", onWorker));
  store.apply([{ epoch: 1, index: 1, command: encodeEntry(Date.now() - 60_000, [operation("put", "a", value)]) }]);
  await store.flush();
  const later = performance.now() + 60_000;
  using _ = vi.spyOn(performance, "now").mockReturnValue(later);
  store.apply([{ epoch: 1, index: 2, command: encodeEntry(Date.now(), [operation("put", "b", value)]) }]);
  await store.flush();
  expect(store.reader().get(Buffer.from("b"))).toEqual(value);
  expect(onWorker).not.toHaveBeenCalled();
});
