import { expect, it } from "vitest";
import { drillName, kindOf } from "../src/faults/fault-names.ts";

it("coracle fault and coracle drill accept each other's names for faults", () => {
  expect(kindOf("disk-slow")).toEqual({ kind: "fsync-delay", settings: { delayMs: 300 } });
  expect(kindOf("api-hang")).toEqual({ kind: "api-hang", settings: {} });
  expect(kindOf("flood")).toEqual({ kind: "flood", settings: {} });
  expect(["disk-slow", "fsync-delay", "kill", "flood"].map(drillName)).toEqual([
    "disk-slow",
    "disk-slow",
    "kill",
    undefined,
  ]);
});
