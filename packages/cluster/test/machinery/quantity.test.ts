import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  canonicalQuantity,
  compareQuantities,
  formatQuantity,
  isQuantity,
  parseQuantity,
  quantityMilli,
  quantityValue,
} from "../../src/machinery/quantity.ts";

describe("a resource quantity", () => {
  it.each([
    ["1000m", "1"],
    ["0.5", "500m"],
    ["1024Mi", "1Gi"],
    ["1536Mi", "1536Mi"],
    ["1.5Gi", "1536Mi"],
    ["100000k", "100M"],
    ["0", "0"],
    ["-1500m", "-1500m"],
    ["1e3", "1e3"],
    ["12e6", "12e6"],
    ["+1", "1"],
    [".5", "500m"],
    ["1.", "1"],
    ["0.0000000001", "1n"],
  ])("%s has the canonical form %s", (text, canonical) => {
    expect(canonicalQuantity(text)).toBe(canonical);
  });

  it.each(["", "1.2.3", "Gi", "1 Gi", "1gi", "--1", "1KiB", "e3", "1e", "NaN"])("can't be %j", (text) => {
    expect(isQuantity(text)).toBe(false);
  });

  it("converts to a number, and compares across units", () => {
    expect(quantityValue("1Gi")).toBe(2 ** 30);
    expect(quantityMilli("0.1")).toBe(100);
    expect(quantityMilli("1n")).toBe(1);
    expect(compareQuantities("1", "1000m")).toBe(0);
    expect(compareQuantities("1Gi", "1G")).toBe(1);
  });

  it("round-trips through formatting and parsing, in decimal and binary form", async () => {
    await fc.assert(
      fc.property(
        fc.bigInt({ min: -(10n ** 24n), max: 10n ** 24n }),
        fc.constantFrom("decimal", "binary"),
        (value, format) => {
          expect(parseQuantity(formatQuantity(value, format))).toBe(value);
        },
      ),
    );
  });

  it("has a canonical form that is idempotent", async () => {
    const text = fc
      .tuple(fc.nat(), fc.constantFrom("", "m", "k", "Mi", "Gi", "e3", "u"))
      .map((parts) => parts.join(""));
    await fc.assert(
      fc.property(text, (quantity) => {
        expect(canonicalQuantity(canonicalQuantity(quantity))).toBe(canonicalQuantity(quantity));
      }),
    );
  });
});
