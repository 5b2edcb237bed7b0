import { Socket } from "node:net";
import { beforeEach, expect, it, vi } from "vitest";
import { hedgedConnect } from "../src/client/hedged-connect.ts";

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

function unansweredFor(ms: number) {
  const sockets: Socket[] = [];
  const result = hedgedConnect(() => sockets[sockets.push(new Socket()) - 1], 10_000);
  vi.advanceTimersByTime(ms);
  return { sockets, result, open: () => sockets.filter(({ destroyed }) => !destroyed) };
}

it.each([0, 2])("attempt %i wins if it connects first, and the others end", async (n) => {
  const { sockets, result, open } = unansweredFor(1000);
  sockets[n].emit("connect");
  expect(await result).toBe(sockets[n]);
  vi.runAllTimers();
  expect(open()).toEqual([sockets[n]]);
});

it("a silent server gets a bounded number of attempts", async () => {
  const { sockets, result, open } = unansweredFor(10_000);
  expect([await result, sockets.length, open()]).toEqual([undefined, 40, []]);
});

it("a refusal ends all attempts", async () => {
  const { sockets, result, open } = unansweredFor(1000);
  sockets[1].emit("error", new RangeError("refused"));
  await expect(result).rejects.toThrow("refused");
  vi.runAllTimers();
  expect(open()).toEqual([]);
});
