import { expect, it } from "vitest";
import { Rebroadcaster } from "../../src/node/rebroadcast.ts";

it("a transaction is rebroadcast every few blocks while it is pending", () => {
  const told: number[] = [];
  const waiting = new Set([1, 2]);
  const transactions = new Rebroadcaster({
    broadcast: ([first]) => void told.push(first!),
    isWaiting: ([first]) => waiting.has(first!),
  });
  for (const id of waiting) transactions.add(Uint8Array.of(id), Uint8Array.of(id), 10n);
  for (let height = 10n; height <= 15n; height++) transactions.onBlock(height);
  expect(told).toEqual([1, 2]);
  waiting.delete(1);
  for (let height = 16n; height <= 20n; height++) transactions.onBlock(height);
  expect(told).toEqual([1, 2, 2]);
});
