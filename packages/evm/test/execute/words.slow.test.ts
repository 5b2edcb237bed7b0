import * as fc from "fast-check";
import { expect, it } from "vitest";
import { fromHex } from "../../src/bytes/hex.ts";
import { toInteger } from "../../src/bytes/integers.ts";
import { contract, machineWith, message } from "./programs.ts";

const size = 1n << 256n;
const signed = (value: bigint) => BigInt.asIntN(256, value);
const flag = (value: boolean) => (value ? 1n : 0n);

function power(base: bigint, exponent: bigint): bigint {
  let result = 1n;
  for (let rest = exponent, factor = base; rest > 0n; rest >>= 1n, factor = (factor * factor) % size) {
    if (rest & 1n) result = (result * factor) % size;
  }
  return result;
}

function signExtend(index: bigint, value: bigint): bigint {
  return index > 30n ? value : BigInt.asIntN(Number(index) * 8 + 8, value);
}

/** By opcode, with the top of the stack first; results are taken modulo 2^256. */
const operations: Readonly<Record<string, (a: bigint, b: bigint, c: bigint) => bigint>> = {
  "01": (a, b) => a + b,
  "02": (a, b) => a * b,
  "03": (a, b) => a - b,
  "04": (a, b) => (b === 0n ? 0n : a / b),
  "05": (a, b) => (b === 0n ? 0n : signed(a) / signed(b)),
  "06": (a, b) => (b === 0n ? 0n : a % b),
  "07": (a, b) => (b === 0n ? 0n : signed(a) % signed(b)),
  "08": (a, b, c) => (c === 0n ? 0n : (a + b) % c),
  "09": (a, b, c) => (c === 0n ? 0n : (a * b) % c),
  "0a": power,
  "0b": signExtend,
  "10": (a, b) => flag(a < b),
  "11": (a, b) => flag(a > b),
  "12": (a, b) => flag(signed(a) < signed(b)),
  "13": (a, b) => flag(signed(a) > signed(b)),
  "14": (a, b) => flag(a === b),
  "15": (a) => flag(a === 0n),
  "16": (a, b) => a & b,
  "17": (a, b) => a | b,
  "18": (a, b) => a ^ b,
  "19": (a) => ~a,
  "1a": (a, b) => (a > 31n ? 0n : (b >> (248n - a * 8n)) & 255n),
  "1b": (a, b) => (a > 255n ? 0n : b << a),
  "1c": (a, b) => (a > 255n ? 0n : b >> a),
  "1d": (a, b) => signed(b) >> (a > 255n ? 255n : a),
  "1e": (a) => BigInt(256 - (a === 0n ? 0 : a.toString(2).length)),
};

const hex = (value: bigint) => value.toString(16).padStart(64, "0");

/**
 * Words that reveal errors in carries, signs and the digits of a division: with few bits set, with long runs of them,
 * short and long.
 */
const word = fc.oneof(
  fc.bigInt(0n, size - 1n),
  fc.bigInt(0n, 300n),
  fc.tuple(fc.nat(255), fc.bigInt(0n, 2n)).map(([bits, less]) => BigInt.asUintN(256, (1n << BigInt(bits)) - less)),
  fc
    .array(fc.constantFrom("00000000", "ffffffff", "80000000", "00000001", "7fffffff"), { minLength: 8, maxLength: 8 })
    .map((digits) => BigInt(`0x${digits.join("")}`)),
);

it.each(Object.entries(operations))("the opcode 0x%s computes the same as BigInt", async (opcode, expected) => {
  const { machine } = machineWith({}, { fork: "osaka" });
  await fc.assert(
    fc.property(word, word, word, (a, b, c) => {
      const code = fromHex(`0x7f${hex(c)}7f${hex(b)}7f${hex(a)}${opcode}5f5260205ff3`);
      const { output } = machine.call(message(), { overrides: [{ address: contract, code }] });
      expect(toInteger(output)).toBe(BigInt.asUintN(256, expected(a, b, c)));
    }),
    { numRuns: 300 },
  );
});
