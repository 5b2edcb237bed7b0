/** A member that catches up goes on answering, and an empty one takes the cheaper way. */
import { Readable } from "node:stream";
import { until } from "@coracle/testing";
import { afterEach, expect, it, vi } from "vitest";
import { resolveSettings } from "../src/driver/settings.ts";
import { SnapshotExchange } from "../src/driver/snapshots.ts";
import type { Entry } from "../src/index.ts";
import { bytes, Group } from "./support/group.ts";
import { ListMachine } from "./support/machine.ts";

const COUNT = 100;

let group: Group;
afterEach(() => group?.close());

/** Takes a millisecond for each entry, and records the most that it has applied in one turn of the event loop. */
class CostlyMachine extends ListMachine {
  longestTurn = 0;
  #turn = 0;

  override apply(entries: readonly Entry[]) {
    if (this.#turn === 0) setImmediate(() => (this.#turn = 0));
    this.#turn += entries.length;
    this.longestTurn = Math.max(this.longestTurn, this.#turn);
    for (const end = performance.now() + entries.length; performance.now() < end;);
    return super.apply(entries);
  }
}

async function primaryWithLog(entryBytes = 1) {
  group = await Group.open(["a"], { timing: { bootstrapWaitMs: 10 } });
  const primary = await group.primaryWith(1);
  await primary.log.proposeAll(Array.from({ length: COUNT }, (_, i) => bytes(`${i}`.padEnd(entryBytes))));
  return primary;
}

it("a new replica applies a long log in slices, and then joins the in-sync set", async () => {
  const primary = await primaryWithLog();
  const stateMachine = new CostlyMachine();
  await group.start("b", { stateMachine });
  await group.primaryWith(2);
  await until(() => stateMachine.list.length === COUNT, "all entries");
  expect(stateMachine.list).toEqual(primary.machine.list);
  expect(stateMachine.longestTurn).toBeLessThan(COUNT / 3);
});

it("a primary replays its log in slices after a crash, and answers reads and writes only afterwards", async () => {
  await primaryWithLog();
  await group.crash("a");
  const stateMachine = new CostlyMachine();
  const { log } = await group.start("a", { stateMachine });
  const wasReplaying = await new Promise((resolve) =>
    log.subscribe(({ role }) => role === "primary" && resolve(log.isReplaying())),
  );
  const written = log.propose(bytes("new"));
  await log.readBarrier();
  expect([wasReplaying, log.isReplaying(), stateMachine.list.length >= COUNT]).toEqual([true, false, true]);
  expect(await written).toBe(COUNT + 1);
  expect(stateMachine.longestTurn).toBeLessThan(COUNT / 3);
});

it("a replica whose state machine waits for its disk is sent no more than a window", async () => {
  const { log } = await primaryWithLog(100_000);
  let written: Promise<void> | undefined;
  let finishWriting = () => {};
  const stateMachine = Object.assign(new ListMachine(), { backpressure: () => written });
  written = new Promise((resolve) => (finishWriting = resolve));
  const replica = await group.start("b", { stateMachine });
  await until(() => replica.log.status().commitIndex > COUNT / 2, "a window of entries");
  expect(stateMachine.list).toEqual([]);
  expect(log.status().replicas[0]?.lagEntries).toBeGreaterThan(0);
  expect(log.status().inSync).toEqual(["a"]);
  written = undefined;
  finishWriting();
  await group.primaryWith(2);
  await until(() => stateMachine.list.length === COUNT, "all entries");
});

it.each([
  ["a snapshot if the state is smaller than the log", 1 << 20, 1],
  ["the log if the state is larger", 4 << 20, 0],
])("an empty replica gets %s", async (_, stateBytes, snapshots) => {
  const primary = await primaryWithLog(20_000);
  const sizeBytes = vi.fn(() => stateBytes);
  Object.assign(primary.machine, { sizeBytes });
  await until(() => sizeBytes.mock.calls.length > 0, "a tick");
  const snapshotInstalled = vi.fn();
  const replica = await group.start("b", { metrics: { snapshotInstalled } });
  await until(() => replica.machine.list.length === COUNT, "all entries");
  await group.primaryWith(2);
  expect(snapshotInstalled).toHaveBeenCalledTimes(snapshots);
});

it("a replica tells how much of a snapshot has arrived", async () => {
  const [onCopy, seen] = [vi.fn(), [] as number[]];
  const at = { epoch: 1, index: 1 };
  const restore = async (_: unknown, chunks: AsyncIterable<Uint8Array>) => {
    for await (const _chunk of chunks) seen.push(onCopy.mock.calls[0]?.[0].bytes);
  };
  const settings = resolveSettings({
    mode: "sync",
    arbiter: {},
    stateMachine: { restore, applied: () => at },
  } as never);
  const hooks = { prepareToInstall: async () => true, withoutFlushes: (task: () => void) => task(), installed() {} };
  const exchange = new SnapshotExchange(
    { ...settings, guard: { onCopy } as never },
    { reset() {} } as never,
    hooks as never,
  );
  await exchange.receive(
    "a",
    Buffer.from(JSON.stringify({ epoch: 1, at })),
    Readable.from([bytes("abc"), bytes("de")]),
  );
  expect(seen).toEqual([3, 5]);
});

it.each([
  ["its format", () => 2, 2],
  ["format 0 if it fails to name one, as earlier releases do", () => expect.unreachable(), 0],
])("a state machine that prefers snapshots sends an empty replica %s", async (_, get, format) => {
  const { machine } = await primaryWithLog(20_000);
  const [prefersSnapshot, snapshot] = [vi.fn(() => true), vi.spyOn(machine, "snapshot")];
  Object.defineProperties(machine, { snapshotFormat: { value: 3 }, prefersSnapshot: { get: prefersSnapshot } });
  await until(() => prefersSnapshot.mock.calls.length > 0, "a tick");
  const stateMachine = Object.defineProperty(new ListMachine(), "snapshotFormat", { get });
  await group.start("b", { stateMachine });
  await until(() => stateMachine.list.length === COUNT, "all entries");
  expect(snapshot.mock.calls).toEqual([["a snapshot for b", format]]);
});
