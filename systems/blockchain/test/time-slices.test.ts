import { expect, it } from "vitest";
import { runToEnd, sortSteps } from "../src/time-slices.ts";

it("sortSteps sorts stably like Array.prototype.sort, and yields in between", () => {
  const items = Array.from({ length: 20_001 }, (_, at) => at);
  const compare = (a: number, b: number): number => ((a * 7919) % 1000) - ((b * 7919) % 1000);
  expect(runToEnd(sortSteps(items, compare)).join()).toBe([...items].sort(compare).join());
  expect([...sortSteps(items, compare)].length).toBeGreaterThan(10);
});
