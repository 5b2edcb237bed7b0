/** The short forms of Bitcoin Core. The expected values are those of its own `compress_tests` and `serialize_tests`. */
import { describe, expect, it } from "vitest";
import {
  CompactReader,
  compressAmount,
  compressScript,
  decompressAmount,
  encodeCompactCoin,
  encodeNumber,
} from "../../src/chain/snapshot/compact-coin.ts";

const hex = (text: string) => Buffer.from(text, "hex");
const X = "79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";
const Y = "483ada7726a3c4655da4fbfc0e1108a8fd17b448a68554199c47d08ffb10d4b8";

describe("Bitcoin Core's compressed coin format", () => {
  it.each([
    [0n, "00"],
    [0x7fn, "7f"],
    [0x80n, "8000"],
    [0x1234n, "a334"],
    [0xffffn, "82fe7f"],
    [0xffffffffn, "8efefefe7f"],
    [0xffffffffffffffffn, "80fefefefefefefefe7f"],
  ])("encodes the varint %s as %s", (value, bytes) => {
    expect(encodeNumber(value).toString("hex")).toBe(bytes);
    expect(new CompactReader(hex(bytes)).number()).toBe(value);
  });

  it.each([
    [0n, 0x0n],
    [1n, 0x1n],
    [1_000_000n, 0x7n],
    [100_000_000n, 0x9n],
    [5_000_000_000n, 0x32n],
    [2_100_000_000_000_000n, 0x1406f40n],
  ])("compresses the amount %s to %s", (amount, compressed) => {
    expect(compressAmount(amount)).toBe(compressed);
    expect(decompressAmount(compressed)).toBe(amount);
  });

  it.each([
    ["P2PKH", `76a914${"ab".repeat(20)}88ac`, `00${"ab".repeat(20)}`],
    ["P2SH", `a914${"cd".repeat(20)}87`, `01${"cd".repeat(20)}`],
    ["P2PK with a compressed key", `2102${X}ac`, `02${X}`],
    ["an uncompressed key", `4104${X}${Y}ac`, `04${X}`],
    ["an uncompressed key that is not on the curve", `4104${X}${X}ac`, `49${`4104${X}${X}ac`}`],
    ["segwit", `0014${"ef".repeat(20)}`, `1c0014${"ef".repeat(20)}`],
    ["an empty script", "", "06"],
  ])("compresses and restores the script for %s", (_, script, short) => {
    expect(compressScript(hex(script)).toString("hex")).toBe(short);
    const coin = { height: 7, isCoinbase: true, value: 123_456, script: hex(script) };
    expect(new CompactReader(encodeCompactCoin(coin)).coin()).toEqual(coin);
  });

  it("refuses truncated input, overlong numbers and scripts, and invalid keys", () => {
    const read = (bytes: string) => () => new CompactReader(hex(bytes)).coin();
    expect(read("0101")).toThrow(RangeError);
    expect(read(`${"ff".repeat(11)}00`)).toThrow(SyntaxError);
    // A length that no script has, and a key that is no point of the curve.
    expect(read("010182fe7f")).toThrow(SyntaxError);
    expect(read(`010104${"ff".repeat(32)}`)).toThrow(SyntaxError);
  });
});
