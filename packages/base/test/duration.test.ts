import { expect, it } from "vitest";
import { durationAsCount, parseDurationMs, parseHumanDurationMs } from "../src/duration.ts";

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

it.each([
  ["1h2m3.5s", 3_723_500],
  ["1.1h", 3_960_000],
  ["2w", 1_209_600_000],
  ["7 days", 604_800_000],
  ["1 hour 30 min", 5_400_000],
])("the typed duration %s is %d ms", (text, ms) => expect(parseHumanDurationMs(text)).toBe(ms));

it.each(["", "30", "6M", "1 month", "1y", "-1s", "1h30", "5 apples"])("%j is no typed duration", (text) =>
  expect(parseHumanDurationMs(text)).toBeUndefined(),
);

it("a duration becomes a count of the setting's unit, and other text stays", () => {
  expect(["2m", "500ms", "30", "soon"].map((text) => durationAsCount(text, "s"))).toEqual(["120", "0.5", "30", "soon"]);
  expect(durationAsCount("30s", "ms")).toBe("30000");
});
