import { fromHex, toHex } from "@coracle/evm";
import { describe, expect, it } from "vitest";
import {
  address,
  array,
  bool,
  bytes,
  decodeValues,
  encodeValues,
  string,
  struct,
  uint8,
  uint256,
} from "../../src/precompiles/abi.ts";
import { selectorOf } from "../../src/precompiles/precompile.ts";

const word = (digits) => digits.padStart(64, "0");
const text = (digits) => digits.padEnd(64, "0");
const from = (...words) => fromHex(`0x${words.join("")}`);

describe("Solidity's ABI", () => {
  it("encodes and decodes the example of its specification", () => {
    const types = [bytes, bool, array(uint256)] as const;
    const values = [Buffer.from("dave"), true, [1n, 2n, 3n]] as const;
    const encoded = from(
      ...["60", "01", "a0"].map(word),
      ...[word("4"), text("64617665")],
      ...["3", "1", "2", "3"].map(word),
    );
    expect(toHex(encodeValues(types, values))).toBe(toHex(encoded));
    const [name, ...rest] = decodeValues(types, encoded);
    expect([Buffer.from(name).toString(), ...rest]).toEqual(["dave", true, [1n, 2n, 3n]]);
    expect(toHex(selectorOf("sam", types))).toBe("0xa5643bf2");
  });

  it("encodes structs, alone and in arrays, with and without dynamic fields", () => {
    const types = [
      struct({ id: uint8, name: string }),
      array(struct({ id: uint8, name: string })),
      array(struct({ a: uint8, b: bool })),
    ] as const;
    const values = [
      { id: 1n, name: "bridge" },
      [
        { id: 2n, name: "" },
        { id: 3n, name: "ü".repeat(40) },
      ],
      [
        { a: 1n, b: false },
        { a: 255n, b: true },
      ],
    ] as const;
    expect(decodeValues(types, encodeValues(types, values))).toEqual(values);
    expect(types.map(({ name }) => name)).toEqual(["(uint8,string)", "(uint8,string)[]", "(uint8,bool)[]"]);
  });

  it.each([
    ["an address of 21 bytes", [address], word(`1${"0".repeat(40)}`)],
    ["a number that is too large", [uint8], word("100")],
    ["a bool of 2", [bool], word("2")],
    ["empty input", [uint256], ""],
    ["a list without its items", [array(uint256)], word("20") + word("2") + word("1")],
    ["an array with a length of 2^256 - 1", [array(uint256)], word("20") + "f".repeat(64)],
    ["an offset beyond the end", [string], word("40")],
    ["a string that is not UTF-8", [string], word("20") + word("1") + text("ff")],
    [
      "an array whose 100 offsets point to the same string",
      [array(string)],
      word("20") + word("64") + word("c80").repeat(100) + word("20") + "61".repeat(32),
    ],
  ])("refuses %s", (_, types, digits) => {
    expect(() => decodeValues(types, from(digits))).toThrow(expect.objectContaining({ code: "invalid" }));
  });
});
