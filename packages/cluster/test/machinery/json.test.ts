import { describe, expect, it } from "vitest";
import { jsonEqual } from "../../src/machinery/json.ts";

describe("jsonEqual", () => {
  const object = { a: 1, b: [{ c: null }, "d"], e: { f: { g: true } } };

  it.each<[string, unknown, unknown, boolean]>([
    ["is true for deep copies", object, structuredClone(object), true],
    ["is false if a nested value differs", object, { ...object, e: { f: { g: false } } }, false],
    ["is false for a key that only the first has", { a: 1, b: 2 }, { a: 1 }, false],
    ["is false for a key that only the second has", { a: 1 }, { a: 1, b: 2 }, false],
    ["treats undefined as an absent key", { a: 1, b: undefined }, { a: 1, c: undefined }, true],
    ["distinguishes null from an absent key", { a: null }, {}, false],
    ["distinguishes own keys from inherited ones", {}, { toString: 1, constructor: 2 }, false],
    ["is false for a list and an object", [], {}, false],
    ["is false for lists of different lengths", [1], [1, 2], false],
  ])("%s", (_, a, b, expected) => {
    expect(jsonEqual(a, b)).toBe(expected);
    expect(jsonEqual(b, a)).toBe(expected);
  });

  it("reads a deeply nested value a constant number of times", () => {
    let reads = 0;
    const nested = (depth: number): object =>
      depth > 0
        ? { inner: nested(depth - 1) }
        : {
            get leaf() {
              reads++;
              return 1;
            },
          };
    expect(jsonEqual(nested(16), nested(16))).toBe(true);
    expect(reads).toBeLessThanOrEqual(4);
  });
});
