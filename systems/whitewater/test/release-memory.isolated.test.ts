import { setTimeout as delay } from "node:timers/promises";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import { afterEach, expect, it, vi } from "vitest";
import { processCollector } from "../src/node/collector.ts";
import { releaseFreedMemory } from "../src/node/release-memory.ts";
import { type CommandName, encodeCommand } from "../src/store/commands.ts";
import { createStore } from "../src/store/store.ts";

vi.mock("node:timers/promises", () => ({ setTimeout: vi.fn(async () => {}) }));
afterEach(() => void vi.restoreAllMocks());

const MIB = 2 ** 20;
const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

/** A store with values of 1 MiB. `steps` has what was done to return memory. */
async function open(keys: number, logBytes = 0) {
  const store = createStore();
  const steps: string[] = [];
  let [index, endCollection] = [0, () => {}];
  const apply = <N extends CommandName>(name: N, request: Parameters<typeof encodeCommand<N>>[1]) =>
    store.apply([{ index: ++index, term: 1, command: encodeCommand(name, request) }]);
  const put = async (from: number, to: number) => {
    for (let key = from; key < to; key++) await apply("put", { key: `${key}`, value: Buffer.alloc(MIB) });
  };
  const free = async (from: number, to: number) => {
    for (let key = from; key < to; key++) await apply("deleteRange", { key: `${key}` });
    await apply("compact", { revision: store.revision });
    await store.waitForReclaim();
    await nextTurn();
  };
  const raft = {
    status: () => ({ logBytes }),
    integrity: { isStateSound: true },
    compactLog: async ({ keepsTail }) => void steps.push(keepsTail ? "snapshot" : "snapshot without a tail"),
  };
  const collect = () => {
    steps.push("collect");
    return new Promise<void>((resolve) => {
      endCollection = resolve;
    });
  };
  const logger = { info: () => {}, warn: (text: string) => steps.push(text) };
  releaseFreedMemory(
    { store, raft, logger, signal: new AbortController().signal },
    { collect, release: () => steps.push("release") > 0 },
  );
  await put(0, keys);
  const collected = async () => {
    endCollection();
    await nextTurn();
  };
  return { store, steps, put, free, collected };
}

it("a large compaction shortens the log, and returns memory once", async () => {
  const { steps, free, collected } = await open(41, 40 * MIB);
  await free(0, 40);
  await collected();
  await free(40, 41);
  expect(steps).toEqual(["snapshot", "collect", "release"]);
});

it("small compactions add up if the store shrinks, but not under a constant load", async () => {
  const { steps, put, free } = await open(40);
  for (let from = 0; from < 40; from += 10) {
    await put(40 + from, 50 + from);
    await free(from, from + 10);
  }
  expect(steps).toEqual([]);
  for (let from = 40; from < 70; from += 10) await free(from, from + 10);
  expect(steps).toEqual(["collect"]);
});

it("memory that is in use again is not returned", async () => {
  const { steps, put, free, collected } = await open(40);
  await free(0, 40);
  await put(0, 20);
  await collected();
  expect(steps).toEqual(["collect"]);
});

it("what is freed during a collection gets another one", async () => {
  const { steps, free, collected } = await open(80);
  await free(0, 40);
  await free(40, 80);
  await collected();
  await collected();
  expect(steps).toEqual(["collect", "release", "collect", "release"]);
});

it("the keys that a snapshot replaces are returned too", async () => {
  const { store, steps } = await open(40);
  await store.restore(100, createStore().snapshot().chunks);
  await nextTurn();
  expect(steps).toEqual(["collect"]);
});

it("a starved member does not block until it has CPU time again", async () => {
  const { steps, free, collected } = await open(40);
  vi.spyOn(cpuPressure, "isStarved", "get").mockImplementation(() => steps.length < 4);
  vi.mocked(delay).mockImplementation(async () => void steps.push("wait"));
  await free(0, 40);
  await collected();
  expect(steps).toEqual(["collect", "wait", "wait", "wait", "release"]);
});

it("glibc is asked wherever Node.js can call it, and no warning is printed", () => {
  const hasGlibc = "glibcVersionRuntime" in process.report.getReport().header;
  const warn = vi.spyOn(process, "emitWarning");
  expect(processCollector.release()).toBe(hasGlibc && process.getBuiltinModule("node:ffi") !== undefined);
  expect(warn).not.toHaveBeenCalled();
  expect(process.emitWarning).toBe(warn);
});
