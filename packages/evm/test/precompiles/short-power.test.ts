/** Compares powers in WebAssembly with the same powers of JavaScript's integers. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { fromInteger, toInteger } from "../../src/bytes/integers.ts";
import { smallModexp } from "../../src/precompiles/small-modexp.ts";

function plainPower(base, exponent, modulus) {
  let result = 1n % modulus;
  for (const bit of exponent.toString(2)) {
    result = (result * result) % modulus;
    if (bit === "1") result = (result * base) % modulus;
  }
  return result;
}

const word = fc.oneof(
  fc.bigInt({ min: 0n, max: 2n ** 256n - 1n }),
  fc.integer({ min: 0, max: 256 }).map((bits) => 2n ** BigInt(bits)),
  fc.integer({ min: 1, max: 256 }).map((bits) => 2n ** BigInt(bits) - 1n),
  fc.bigInt({ min: 0n, max: 2n ** 66n }),
);
const modulus = fc
  .tuple(word, fc.integer({ min: 0, max: 255 }))
  .map(([value, twos]) => BigInt.asUintN(256, value << BigInt(twos)))
  .filter((value) => value > 0n);

it("modular exponentiation in WebAssembly matches BigInt, for odd and even moduli", async () => {
  await fc.assert(
    fc.property(word, fc.uint8Array({ maxLength: 40 }), modulus, (base, exponent, by) => {
      expect(smallModexp(base, exponent, by)).toBe(plainPower(base, toInteger(exponent), by));
    }),
    { numRuns: 2000 },
  );
});

it("modular exponentiation in WebAssembly accepts exponents that are longer than its buffer", () => {
  const exponent = fromInteger(3n ** 9000n);
  expect(exponent.length).toBeGreaterThan(1024);
  for (const by of [2n ** 255n - 19n, 2n ** 64n - 59n, 10n ** 18n])
    expect(smallModexp(7n, exponent, by)).toBe(plainPower(7n, 3n ** 9000n, by));
});
