import { expect, it } from "vitest";
import { bumpedTotals } from "../src/store/revision-bump.ts";

it("an automatic bump passes the lost revisions, also by a clock that is behind", () => {
  const revision = Date.parse("2027") * 1000;
  const bumpedIn = (year) => bumpedTotals({ revision }, "auto", Date.parse(year)).revision;
  expect(bumpedIn("2028")).toBe(Date.parse("2028") * 1000);
  expect(bumpedIn("2026")).toBe(revision + 1e9);
  expect(() => bumpedIn("2300")).toThrow("The clock, which says 2300");
});
