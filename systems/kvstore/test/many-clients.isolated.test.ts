import { setImmediate as nextTurn } from "node:timers/promises";
import { areConnectionsWaiting, expectStorm } from "@coracle/base/accept";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import { beforeEach, expect, it, vi } from "vitest";
import { Departures } from "../src/server/departures.ts";
import { cachedSection } from "../src/server/info/cache.ts";
import { RunQueue } from "../src/server/run-queue.ts";

vi.mock("@coracle/base/accept", async (original) => ({
  ...(await original()),
  expectStorm: vi.fn(),
  areConnectionsWaiting: vi.fn(),
}));

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["performance"] });
  return () => vi.useRealTimers();
});

it("spreads the requests of many clients over turns, in order", async () => {
  const queue = new RunQueue();
  const ran: number[] = [];
  const request = (client: number) => queue.run(() => ran.push(client) && vi.advanceTimersByTime(30));
  for (const client of [1, 2, 3, 4, 5]) request(client);
  expect(ran).toEqual([1, 2]);
  await nextTurn();
  request(6);
  expect(ran).toEqual([1, 2, 3, 4]);
  await nextTurn();
  expect(ran).toEqual([1, 2, 3, 4, 5, 6]);
});

it("leaves most turns to waiting connections, but not all", async () => {
  vi.mocked(areConnectionsWaiting).mockReturnValue(true);
  const task = vi.fn();
  new RunQueue().run(task);
  for (let turn = 0; turn < 32; turn++) await nextTurn();
  expect(task).not.toHaveBeenCalled();
  await nextTurn();
  expect(task).toHaveBeenCalledOnce();
});

it("takes it for a storm if a quarter of a starved member's clients give up at about the same time", () => {
  vi.spyOn(cpuPressure, "recent", "get").mockReturnValue(0.9);
  const departures = new Departures({ size: 200 });
  for (let n = 0; n < 200; n++, vi.advanceTimersByTime(100)) departures.add();
  expect(expectStorm).not.toHaveBeenCalled();
  for (let n = 0; n < 50; n++) departures.add();
  expect(expectStorm).toHaveBeenCalledExactlyOnceWith(true);
});

it.each([
  ["clients", 10, 20],
  ["clients", 2000, 2],
  ["replication", 2000, 20],
])("renders the section %s with %i clients %i times for 20 INFOs in two seconds", (name, length, times) => {
  const server = { sessions: () => Array(length) };
  const render = vi.fn(() => "text");
  for (let n = 0; n < 20; n++, vi.advanceTimersByTime(100)) expect(cachedSection(server, name, render)).toBe("text");
  expect(render).toHaveBeenCalledTimes(times);
});
