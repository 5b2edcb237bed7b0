import { expect, it } from "vitest";
import { parseTime } from "../../src/parse-time.ts";
import { parseRetention } from "../../src/settings.ts";

const nowMs = Date.parse("2027-01-15T12:30:00Z");

it.each([
  ["2027-01-15 12:59:30.123999+01:00", "2027-01-15T11:59:30.123Z"],
  ["2027-01-15 11:59:58 UTC", "2027-01-15T11:59:58Z"],
  ["2027-01-15 12:59:58 +0100", "2027-01-15T11:59:58Z"],
  ["2027-01-15 11:59:58.5+00", "2027-01-15T11:59:58.500Z"],
  ["2027-01-15 11:59:58 +0000 UTC", "2027-01-15T11:59:58Z"],
  ["2027-01-15T08:29-03:30", "2027-01-15T11:59:00Z"],
  ["11:59:58 UTC", "2027-01-15T11:59:58Z"],
  ["9:05z", "2027-01-15T09:05:00Z"],
  // It is already January 16 in that zone.
  ["00:10 +13", "2027-01-15T11:10:00Z"],
  ["1800014398", "2027-01-15T11:59:58Z"],
  ["@1800014398.25", "2027-01-15T11:59:58.250Z"],
  ["10 minutes ago", "2027-01-15T12:20:00Z"],
  ["1d2h ago", "2027-01-14T10:30:00Z"],
])("the time %s is %s", (text, time) => expect(parseTime(text, { nowMs })).toBe(Date.parse(time)));

it.each([
  ["11:59:58", "no time zone"],
  ["2027-01-15 11:59", "no time zone"],
  ["12:31 UTC", "has not come yet today"],
  ["2027-01-15 11:59:58 CST", "is not a time"],
  ["2027-01-15 11:59:58 +0100 UTC", "is not a time"],
  ["2027-01-15 11:59:58+25", "is not a time"],
  ["2027-02-30 00:00Z", "is not a time"],
  ["2027-01-15 24:00Z", "is not a time"],
  ["2027-01-15", "is not a time"],
  ["20270115", "is not a time"],
  ["2027011511", "is not a time"],
  ["10 ago", "is not a time"],
  ["1 month ago", "is not a time"],
  ["9999999 weeks ago", "is not a time"],
])("the time %s is refused: %s", (text, reason) => expect(() => parseTime(text, { nowMs })).toThrow(reason));

it.each(["10 minutes ago", "11:59Z"])("%s is refused in a stored setting", (text) =>
  expect(() => parseTime(text)).toThrow("depends on when it is read"),
);

it("a retention takes weeks and words, but no m that could mean months", () => {
  expect(["2w", "7 days", "1d12h"].map((text) => parseRetention(text) / 3_600_000)).toEqual([336, 168, 36]);
  for (const text of ["6m", "6 m"]) expect(() => parseRetention(text)).toThrow("months or minutes");
  expect(() => parseRetention("6 months")).toThrow("not a duration");
});
