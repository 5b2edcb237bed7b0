import { expect, it } from "vitest";
import { parseDurationMs } from "../src/duration.ts";

it.each([
  ["0", 0],
  [".5s", 500],
  ["5.s", 5000],
  ["2000µs", 2],
  ["1m5ms", 60_005],
  ["1h2m3.5s", 3_723_500],
])("the duration %s is %d ms", (text, ms) => expect(parseDurationMs(text)).toBe(ms));

it.each(["", "5", "1m5", "x1s", ".s", "-1s", "1 s", "1d", "1s".repeat(51)])("%j is refused as a duration", (text) =>
  expect(parseDurationMs(text)).toBeUndefined(),
);
