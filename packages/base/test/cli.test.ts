import { expect, it } from "vitest";
import { columns, nearest } from "../src/cli.ts";

it("columns aligns cells, without spaces at the end of a line", () =>
  expect(columns(["a long", "bbb c", "d"].map((row) => row.split(" ")))).toBe("a    long\nbbb  c\nd"));

it("suggests the nearest word for a typo, and nothing if no word is similar", () =>
  expect(["PROT", "verbose"].map((word) => nearest(word, ["peers", "port"]))).toEqual(["port", undefined]));
