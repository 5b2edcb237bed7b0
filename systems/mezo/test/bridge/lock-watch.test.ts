import { expect, it } from "vitest";
import { LockWatch } from "../../src/bridge/lock-watch.ts";

const lock = (sequence) => ({ sequence: BigInt(sequence), recipient: new Uint8Array(20), amount: 5n });
const numbers = (found) => found.map(({ sequence }) => Number(sequence));

it("a validator prefetches the next ten deposits, and keeps them while the sidecar is unavailable", async () => {
  const chain = { lastMinted: 3n };
  const told = [];
  const logger = {
    warn: ({ reason }) => told.push(reason),
    info: (_fields, message) => told.push(message),
  };
  const sidecar = {
    locksFrom: async (first, max) =>
      Array.from({ length: 30 }, (_, index) => lock(Number(first) + index)).slice(0, max),
  };
  const watch = new LockWatch({ sidecar, lastMinted: () => chain.lastMinted, logger });
  expect(watch.after(3n)).toEqual([]);
  expect(watch.failure).toContain("has not answered");
  await watch.poll();
  expect(numbers(watch.after(3n))).toEqual([4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
  expect(watch.pending).toBe(30);

  sidecar.locksFrom = async () => {
    throw new TypeError("no answer");
  };
  await watch.poll();
  await watch.poll();
  expect(watch.failure).toBe("no answer");
  // Each change is reported once.
  expect(told).toEqual(["the Ethereum sidecar answers", "no answer"]);
  chain.lastMinted = 28n;
  expect(numbers(watch.after(28n))).toEqual([29, 30, 31, 32, 33]);
  expect(watch.pending).toBe(5);
  expect(watch.after(33n)).toEqual([]);
});
