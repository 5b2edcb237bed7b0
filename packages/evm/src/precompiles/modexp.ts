/** The MODEXP precompile (EIP-198), with its gas prices since Byzantium, Berlin and Osaka. */
import { EMPTY } from "../bytes/bytes.ts";
import { fromInteger, padStart, toInteger } from "../bytes/integers.ts";
import type { Bytes, Precompile } from "../types.ts";
import { integerAt, slice } from "./precompile.ts";
import { isSmallModulus, smallModexp } from "./small-modexp.ts";

interface Sizes {
  readonly base: bigint;
  readonly exponent: bigint;
  readonly modulus: bigint;
}

/** One fork's price: `complexity` of the longer of base and modulus, times the squarings, divided by `divisor`. */
interface Pricing {
  readonly minimum: bigint;
  readonly divisor: bigint;
  /** The number of squarings to charge for each byte of the exponent after the first 32. */
  readonly perByte: bigint;
  complexity(length: bigint): bigint;
}

const squaredWords = (length: bigint): bigint => ((length + 7n) / 8n) ** 2n;

/** EIP-198. */
const byzantium: Pricing = {
  minimum: 0n,
  divisor: 20n,
  perByte: 8n,
  complexity(length) {
    if (length <= 64n) return length ** 2n;
    if (length <= 1024n) return length ** 2n / 4n + 96n * length - 3072n;
    return length ** 2n / 16n + 480n * length - 199_680n;
  },
};
/** EIP-2565. */
const berlin: Pricing = { minimum: 200n, divisor: 3n, perByte: 8n, complexity: squaredWords };
/** EIP-7883. */
const osaka: Pricing = {
  minimum: 500n,
  divisor: 1n,
  perByte: 16n,
  complexity: (length) => (length <= 32n ? 16n : 2n * squaredWords(length)),
};

const sizesOf = (input: Bytes): Sizes => ({
  base: integerAt(input, 0),
  exponent: integerAt(input, 32),
  modulus: integerAt(input, 64),
});

function bitLength(bytes: Bytes): number {
  const first = bytes.findIndex((byte) => byte !== 0);
  return first < 0 ? 0 : (bytes.length - first) * 8 + 24 - Math.clz32(bytes[first] as number);
}
const max = (a: bigint, b: bigint): bigint => (a > b ? a : b);

function costOf(input: Bytes, { base, exponent, modulus }: Sizes, pricing: Pricing): bigint {
  const { minimum, divisor, perByte, complexity } = pricing;
  // Callers can claim any length, so the exponent may begin beyond the end of the input.
  const headLength = exponent < 32n ? Number(exponent) : 32;
  const head = base > BigInt(input.length) ? EMPTY : slice(input, 96 + Number(base), headLength);
  const tailSquarings = exponent > 32n ? perByte * (exponent - 32n) : 0n;
  const squarings = max(tailSquarings + BigInt(Math.max(bitLength(head) - 1, 0)), 1n);
  return max((complexity(max(base, modulus)) * squarings) / divisor, minimum);
}

/** The gas was already paid, so the lengths are within what a block's gas allows. */
function run(input: Bytes, sizes: Sizes): Bytes {
  if (sizes.modulus === 0n) return new Uint8Array();
  const [base, exponent, modulus] = [Number(sizes.base), Number(sizes.exponent), Number(sizes.modulus)];
  const result = power(
    integerAt(input, 96, base),
    slice(input, 96 + base, exponent),
    integerAt(input, 96 + base + exponent, modulus),
  );
  return padStart(fromInteger(result), modulus);
}

function power(base: bigint, exponent: Bytes, modulus: bigint): bigint {
  if (modulus <= 1n) return 0n;
  return isSmallModulus(modulus)
    ? smallModexp(base, exponent, modulus)
    : windowedPower(base, toInteger(exponent), modulus);
}

/** Uses a 4-bit window, which saves a fifth of the multiplications except for short exponents. */
function windowedPower(base: bigint, exponent: bigint, modulus: bigint): bigint {
  if (exponent < 1n << 20n) return squareAndMultiply(base % modulus, exponent, modulus);
  const digits = exponent.toString(16);
  const powers = [1n];
  for (let i = 1; i < 16; i++)
    powers.push(((powers[i - 1] as bigint) * (i === 1 ? base % modulus : (powers[1] as bigint))) % modulus);
  let result = 1n;
  for (const digit of digits) {
    for (let i = 0; i < 4; i++) result = (result * result) % modulus;
    const value = Number.parseInt(digit, 16);
    if (value > 0) result = (result * (powers[value] as bigint)) % modulus;
  }
  return result;
}

function squareAndMultiply(base: bigint, exponent: bigint, modulus: bigint): bigint {
  let result = 1n;
  for (const bit of exponent.toString(2)) {
    if (result !== 1n) result = (result * result) % modulus;
    if (bit === "1") result = result === 1n ? base : (result * base) % modulus;
  }
  return result;
}

const withPricing =
  (pricing: Pricing): Precompile =>
  (input, gas) => {
    const sizes = sizesOf(input);
    const gasUsed = costOf(input, sizes, pricing);
    return gasUsed > gas ? undefined : { gasUsed, output: run(input, sizes) };
  };

export const modexp = {
  byzantium: withPricing(byzantium),
  berlin: withPricing(berlin),
  osaka: bounded(withPricing(osaka)),
};

/** EIP-7823: base, exponent and modulus may have at most 1,024 bytes each. */
function bounded(precompile: Precompile): Precompile {
  return (input, gas) => {
    const { base, exponent, modulus } = sizesOf(input);
    return max(max(base, exponent), modulus) > 1024n ? undefined : precompile(input, gas);
  };
}
