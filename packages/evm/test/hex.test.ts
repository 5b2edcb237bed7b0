import { assert, property, uint8Array } from "fast-check";
import { expect, it } from "vitest";
import { fromHex, toHex } from "../src/bytes/hex.ts";

it("fromHex reads what toHex wrote, at short and long lengths", async () => {
  await assert(
    property(uint8Array({ maxLength: 600, size: "max" }), (bytes) => {
      expect(fromHex(toHex(bytes), bytes.length)).toEqual(bytes);
    }),
  );
});

it.each([
  ["no prefix", "1234"],
  ["an odd number of digits", "0x123"],
  ["a letter after f", "0x12g4"],
  ["a Cyrillic letter that looks like an a", "0x12\u04304"],
  ["that letter in a long text", `0x${"12".repeat(300)}\u04304`],
])("fromHex refuses %s", (_, text) => {
  expect(() => fromHex(text)).toThrow(expect.objectContaining({ code: "malformed" }));
});
