import { expect, it } from "vitest";
import { UNLIMITED_DISK } from "../src/store/writer/disk-guard.ts";
import { fillOf } from "../src/store/writer/fill.ts";

const generation = (count: number, maxCount: number, sizeBytes = 0) => ({ count, maxCount, sizeBytes });

it.each([
  ["two whole transactions", [generation(8192, 8192), generation(8192, 8192)], 0.5],
  ["the same, of which one is from before they got smaller", [generation(65_536, 65_536), generation(8192, 8192)], 0.5],
  ["one entry as large as five transactions", [generation(5 * 8192, 8192)], 1],
  ["8 MiB for a small file", [generation(100_000, Infinity, 8 * 2 ** 20)], 0.25],
])("the fill of the write buffer, given %s", (_, waiting, fill) => {
  expect(fillOf(waiting, UNLIMITED_DISK)).toBe(fill);
});
