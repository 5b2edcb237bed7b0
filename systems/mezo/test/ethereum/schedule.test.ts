import { expect, it } from "vitest";
import { blockSchedule } from "../../src/ethereum/schedule.ts";

it("an idle test Ethereum makes every twelfth block, and a transaction brings it back to full speed at once", () => {
  let hasTransactions = false;
  const isDue = blockSchedule(() => hasTransactions);
  const blocksIn = (intervals: number) => Array.from({ length: intervals }, isDue).filter(Boolean).length;
  expect([blocksIn(300), blocksIn(1_201)]).toEqual([300, 100]);
  hasTransactions = true;
  expect(isDue()).toBe(true);
  hasTransactions = false;
  expect([blocksIn(300), blocksIn(11)]).toEqual([300, 0]);
});
