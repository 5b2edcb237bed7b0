/**
 * Modular exponentiation for moduli of up to 256 bits, in WebAssembly (`assembly/power.ts`). For the shortest ones,
 * JavaScript's bigints take ten times as long.
 */

import type { Bytes } from "../types.ts";
import { instantiateModule } from "../wasm/module.ts";

interface PowerModule {
  readonly memory: { readonly buffer: ArrayBuffer };
  modulusAt(): number;
  resultAt(): number;
  powersAt(): number;
  exponentAt(): number;
  begin(limbs: number, isOdd: boolean, topLimbMask: bigint): void;
  step(bytes: number): void;
  end(): void;
}

interface PowerInput {
  /** The modulus. 0 means 2^`bits`. */
  readonly modulus: bigint;
  readonly bits: number;
  readonly one: bigint;
  readonly base: bigint;
  readonly exponent: Bytes;
}

let powerModule: PowerModule | undefined;

/**
 * The module has room for this many bytes of the exponent. Short calls also allow Node.js to optimize the function,
 * which it can do only between two calls.
 */
const BYTES_PER_STEP = 1024;
const LIMB_BITS = 64;

export const isSmallModulus = (modulus: bigint): boolean => modulus >> 256n === 0n;

/** `modulus` must be above 0 and have at most 256 bits. */
export function smallModexp(base: bigint, exponent: Bytes, modulus: bigint): bigint {
  const factorsOfTwo = trailingZeros(modulus);
  const odd = modulus >> BigInt(factorsOfTwo);
  const modOdd = odd === 1n ? 0n : oddPower(base % odd, exponent, odd);
  if (factorsOfTwo === 0) return modOdd;
  const modPowerOfTwo = run({
    modulus: 0n,
    bits: factorsOfTwo,
    one: 1n,
    base: BigInt.asUintN(factorsOfTwo, base),
    exponent,
  });
  // Combine the results modulo the odd part and modulo 2^factorsOfTwo (Chinese remainder theorem).
  return modOdd + odd * BigInt.asUintN(factorsOfTwo, (modPowerOfTwo - modOdd) * inverseOf(odd, factorsOfTwo));
}

/** Converts 1 and the base to Montgomery form, which needs an odd modulus. */
function oddPower(base: bigint, exponent: Bytes, modulus: bigint): bigint {
  const bits = bitLength(modulus);
  const shift = BigInt(limbsFor(bits) * LIMB_BITS);
  return run({ modulus, bits, one: (1n << shift) % modulus, base: (base << shift) % modulus, exponent });
}

function run({ modulus, bits, one, base, exponent }: PowerInput): bigint {
  powerModule ??= instantiateModule("power.wasm") as PowerModule;
  const { buffer } = powerModule.memory;
  const limbs = limbsFor(bits);
  write(buffer, powerModule.modulusAt(), modulus);
  write(buffer, powerModule.powersAt(), one);
  write(buffer, powerModule.powersAt() + 32, base);
  powerModule.begin(limbs, modulus !== 0n, (1n << BigInt(bits - (limbs - 1) * LIMB_BITS)) - 1n);
  for (let at = 0; at < exponent.length; at += BYTES_PER_STEP) {
    const part = exponent.subarray(at, at + BYTES_PER_STEP);
    new Uint8Array(buffer, powerModule.exponentAt(), part.length).set(part);
    powerModule.step(part.length);
  }
  powerModule.end();
  const words = new BigUint64Array(buffer, powerModule.resultAt(), limbs);
  return words.reduceRight((sum, word) => (sum << 64n) | word, 0n);
}

function write(buffer: ArrayBuffer, pointer: number, value: bigint): void {
  const words = new BigUint64Array(buffer, pointer, 4);
  for (let i = 0; i < 4; i++) words[i] = value >> BigInt(i * LIMB_BITS);
}

const limbsFor = (bits: number): number => Math.ceil(bits / LIMB_BITS);
const bitLength = (value: bigint): number => {
  const digits = value.toString(16);
  return digits.length * 4 + 28 - Math.clz32(Number.parseInt(digits[0] as string, 16));
};

function trailingZeros(value: bigint): number {
  return bitLength(value & -value) - 1;
}

/** Returns the inverse of an odd number modulo 2^bits. Each step doubles the number of correct bits. */
function inverseOf(odd: bigint, bits: number): bigint {
  let inverse = odd;
  for (let correctBits = 3; correctBits < bits; correctBits *= 2)
    inverse = BigInt.asUintN(bits, inverse * (2n - odd * inverse));
  return inverse;
}
