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

it("thousands of waiting transactions are all rebroadcast, oldest first and 200 after each block", () => {
  const sent: string[] = [];
  const transactions = new Rebroadcaster({ broadcast: (raw) => void sent.push(String(raw)), isWaiting: () => true });
  const ids = Array.from({ length: 2000 }, (_, index) => String(index));
  for (const id of ids) transactions.add(Buffer.from(id), Buffer.from(id), 0n);
  for (let height = 1n; height <= 14n; height++) transactions.onBlock(height);
  expect(sent).toEqual(ids);
});
