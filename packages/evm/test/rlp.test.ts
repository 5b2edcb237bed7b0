import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { fromHex, toHex } from "../src/bytes/hex.ts";
import { toCanonicalInteger } from "../src/bytes/integers.ts";
import { asRlpBytes, asRlpList, decodeRlp, RlpFields, splitRlp, splitRlpList } from "../src/rlp/decode.ts";
import { encodeRlp } from "../src/rlp/encode.ts";

const text = (value) => new TextEncoder().encode(value);
const long = "Lorem ipsum dolor sit amet, consectetur adipisicing elit";

/** The examples of the Yellow Paper and of ethereum.org's page on RLP. */
const examples = [
  [text("dog"), "0x83646f67"],
  [[text("cat"), text("dog")], "0xc88363617483646f67"],
  [text(""), "0x80"],
  [[], "0xc0"],
  [0, "0x80"],
  [15, "0x0f"],
  [127, "0x7f"],
  [128, "0x8180"],
  [1024n, "0x820400"],
  [[[], [[]], [[], [[]]]], "0xc7c0c1c0c3c0c1c0"],
  [text(long), `0xb838${Buffer.from(long).toString("hex")}`],
];

describe("RLP", () => {
  it.each(examples)("encodes %o as %s", (value, encoded) => {
    expect(toHex(encodeRlp(value))).toBe(encoded);
    expect(encodeRlp(decodeRlp(fromHex(encoded)))).toEqual(fromHex(encoded));
  });

  it.each([
    ["nothing", "0x"],
    ["trailing bytes", "0x0102"],
    ["a small byte with a prefix", "0x8101"],
    ["a short string in the long form", "0xb80164"],
    ["a length with leading zeros", `0xb90038${"61".repeat(56)}`],
    ["a string beyond the end", "0x836463"],
    ["an item beyond its list", "0xc283646f67"],
    ["a length that is cut off", "0xbf01"],
    ["a length beyond all memory", "0xbfffffffffffffffff00"],
  ])("refuses %s", (_, encoded) => {
    expect(() => decodeRlp(fromHex(encoded))).toThrow(expect.objectContaining({ code: "malformed" }));
  });

  it("limits the nesting depth and the number of items when decoding", () => {
    const nested = (depth) => (depth === 0 ? [] : [nested(depth - 1)]);
    expect(decodeRlp(encodeRlp(nested(15)))).toEqual(nested(15));
    expect(() => decodeRlp(encodeRlp(nested(16)))).toThrow(expect.objectContaining({ code: "too-large" }));
    expect(() => decodeRlp(encodeRlp([1, 2, 3]), { maxItems: 3 })).toThrow(
      expect.objectContaining({ code: "too-large" }),
    );
  });

  it("refuses or returns exactly what was encoded, whatever the bytes (fuzzed)", () => {
    const random = new Random(1);
    const prefixes = [0x00, 0x7f, 0x80, 0x81, 0x83, 0xb7, 0xb8, 0xb9, 0xbf, 0xc0, 0xc1, 0xc3, 0xf7, 0xf8, 0xff];
    let accepted = 0;
    for (let round = 0; round < 20_000; round++) {
      const bytes = Uint8Array.from({ length: random.int(12) }, () =>
        random.chance(0.7) ? random.pick(prefixes) : random.int(256),
      );
      let decoded: ReturnType<typeof decodeRlp>;
      try {
        decoded = decodeRlp(bytes);
      } catch (error) {
        if (error.code !== "malformed") throw error;
        continue;
      }
      accepted++;
      if (toHex(encodeRlp(decoded)) !== toHex(bytes)) expect.fail(`${toHex(bytes)} has two encodings`);
    }
    expect(accepted).toBeGreaterThan(500);
  });

  it("encodes integers of any size and large strings, and refuses negative numbers", () => {
    for (const bits of [1, 7, 8, 52, 53, 54, 63, 64, 65, 128, 200, 255, 256, 300])
      for (const value of [2n ** BigInt(bits) - 1n, 2n ** BigInt(bits)]) {
        const digits = value.toString(16);
        const bytes = fromHex(`0x${digits.length % 2 ? "0" : ""}${digits}`);
        expect(toHex(encodeRlp([1, value, [value]]))).toBe(toHex(encodeRlp([1, bytes, [bytes]])));
      }
    const large = new Uint8Array(100_000).fill(7);
    const [first, second] = decodeRlp(encodeRlp([[large, 5n], large])) as [Uint8Array[], Uint8Array];
    expect([first[0]?.length, first[1]?.[0], second.every((byte) => byte === 7)]).toEqual([100_000, 5, true]);
    expect(second).toHaveLength(100_000);
    expect(() => encodeRlp(-1)).toThrow("negative");
  });

  it("reads the fields of a list, intact or damaged, exactly as it decodes the whole list", () => {
    const random = new Random(2);
    const attempt = (read: () => unknown) => {
      try {
        return read();
      } catch (error) {
        return error.code;
      }
    };
    const integers = [0n, 1n, 0x80n, 2n ** 64n - 1n, 2n ** 64n, 2n ** 128n, 2n ** 256n - 1n, 2n ** 256n];
    const intact = encodeRlp([...integers, [text("dog"), []], Uint8Array.of(0, 1)]);
    const outcomes = new Set();
    for (let round = 0; round < 1_000; round++) {
      const bytes = intact.slice();
      if (round > 0) bytes[random.int(bytes.length)] = random.int(256);
      const whole = attempt(() =>
        asRlpList(decodeRlp(bytes)).map((item) => [item, attempt(() => toCanonicalInteger(asRlpBytes(item)))]),
      );
      const byField = attempt(() => {
        const fields = new RlpFields(Uint8Array.of(2, ...bytes), 1);
        return Array.from(fields, (_, index) => [fields.item(index), attempt(() => fields.integer(index))]);
      });
      expect(byField).toEqual(whole);
      if (round === 0) expect(byField.slice(0, 8).map(([, value]) => value)).toEqual(integers.with(7, "malformed"));
      outcomes.add(typeof whole);
    }
    expect(outcomes).toEqual(new Set(["object", "string"]));
  });

  it("splits concatenated items", () => {
    expect([...splitRlp(fromHex("0x83646f67c001"))].map(toHex)).toEqual(["0x83646f67", "0xc0", "0x01"]);
    expect(splitRlpList(fromHex("0xc3010203"), 3).length).toBe(3);
    expect(() => splitRlpList(fromHex("0xc3010203"), 2)).toThrow("at most 2 items");
  });
});
