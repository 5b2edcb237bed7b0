import { bls12_381 } from "@noble/curves/bls12-381.js";
import { areEqual, compare } from "../../bytes/bytes.ts";
import { fromInteger, padStart } from "../../bytes/integers.ts";
import { EvmError } from "../../errors.ts";
import type { Bytes } from "../../types.ts";
import { power64G2 } from "../kzg-setup.ts";
import { readScalar } from "./group.ts";
import { FIELD_SIZE, GT_SIZE, type MclModule, SCALAR_SIZE } from "./module.ts";

const [g1Size, g2Size] = [3 * FIELD_SIZE, 6 * FIELD_SIZE]; // Projective points: three coordinates each.
const ENCODED_SIZE = 48;

/** Checks KZG proofs with the pairing library mcl: that a committed polynomial has a certain value at a point. */
export class MclKzg {
  readonly #module: MclModule;
  /** Constant points in mcl's format: the generator of G1, the negated generator of G2, and the ceremony's point. */
  readonly #constants: Bytes;

  /** `secret` is the ceremony's secret times the generator of G2, compressed. */
  constructor(module: MclModule, secret: Bytes) {
    this.#module = module;
    const { G1, G2 } = bls12_381;
    const scratch = module.scratch(g1Size + 2 * g2Size + 2 * ENCODED_SIZE);
    const input = scratch + g1Size + 2 * g2Size;
    const encoded = [G1.Point.BASE.toBytes(), G2.Point.BASE.negate().toBytes(), secret];
    for (const [i, bytes] of encoded.entries()) {
      module.bytes.set(bytes, input);
      const to = i === 0 ? scratch : scratch + g1Size + (i - 1) * g2Size;
      if (module.call(i === 0 ? "G1_deserialize" : "G2_deserialize", to, input, bytes.length) !== bytes.length)
        throw new EvmError(
          "unsupported",
          "mcl-wasm reads points in another form. Install the version in the lock file.",
        );
    }
    this.#constants = module.bytes.slice(scratch, input);
  }

  /** Checks e(C - y + z proof, 1) = e(proof, secret). `z` and `y` are 32-byte numbers below the group's order. */
  isProven(commitment: Bytes, z: Bytes, y: Bytes, proof: Bytes): boolean {
    const module = this.#module;
    const scratch = module.scratch(64 + 5 * g1Size + 2 * g2Size + 2 * SCALAR_SIZE + GT_SIZE);
    // All these are addresses in mcl's memory. The first 64 bytes take encoded input.
    const committed = scratch + 64;
    const [pairingG1, points] = [committed + g1Size, committed + 3 * g1Size];
    const pairingG2 = points + 2 * g1Size;
    const scalars = pairingG2 + 2 * g2Size;
    const target = scalars + 2 * SCALAR_SIZE;
    const quotient = points + g1Size;
    if (!this.#read(committed, commitment, scratch) || !this.#read(quotient, proof, scratch)) return false;
    module.bytes.set(this.#constants.subarray(0, g1Size), points);
    module.bytes.set(this.#constants.subarray(g1Size), pairingG2);
    module.bytes.set(y, scratch);
    readScalar(module, scalars, scratch);
    module.call("Fr_neg", scalars, scalars);
    module.bytes.set(z, scratch);
    readScalar(module, scalars + SCALAR_SIZE, scratch);
    const [left, right] = [pairingG1, pairingG1 + g1Size];
    const isQuotientZero = module.call("G1_isZero", quotient) === 1;
    module.bytes.copyWithin(right, quotient, quotient + g1Size);
    module.call("G1_mulVec", left, points, scalars, isQuotientZero ? 1 : 2);
    module.call("G1_add", left, left, committed);
    module.call("G1_normalize", left, left);
    const isLeftZero = module.call("G1_isZero", left) === 1;
    // A pairing with infinity is 1, so the equation holds only if both sides have infinity.
    if (isLeftZero || isQuotientZero) return isLeftZero && isQuotientZero;
    module.call("_millerLoopVec", target, pairingG1, pairingG2, 2);
    module.call("_finalExp", target, target);
    return module.call("GT_isOne", target) === 1;
  }

  /** Checks e(sum of points * `left`, s^64) = e(sum of points * `right`, 1). Scalars: 32 bytes, below the order. */
  areCellsProven(points: readonly Bytes[], left: Bytes, right: Bytes): boolean {
    const module = this.#module;
    const count = points.length;
    const scratch = module.scratch(96 + (count + 2) * g1Size + 2 * g2Size + count * SCALAR_SIZE + GT_SIZE);
    const [pairingG1, pairingG2] = [scratch + 96, scratch + 96 + 2 * g1Size];
    const parsedPoints = pairingG2 + 2 * g2Size;
    const scalars = parsedPoints + count * g1Size;
    const target = scalars + count * SCALAR_SIZE;
    const finiteIndexes: number[] = [];
    for (const [index, point] of points.entries()) {
      const pointer = parsedPoints + finiteIndexes.length * g1Size;
      if (!this.#read(pointer, point, scratch)) return false;
      // Points at infinity add nothing.
      if (module.call("G1_isZero", pointer) === 0) finiteIndexes.push(index);
    }
    for (const [i, weights] of [left, right].entries()) {
      for (const [j, index] of finiteIndexes.entries()) {
        module.bytes.set(weights.subarray(index * SCALAR_SIZE, (index + 1) * SCALAR_SIZE), scratch);
        readScalar(module, scalars + j * SCALAR_SIZE, scratch);
      }
      const sum = pairingG1 + i * g1Size;
      module.call("G1_mulVec", sum, parsedPoints, scalars, finiteIndexes.length);
      module.call("G1_normalize", sum, sum);
    }
    const areZero = [0, 1].map((i) => module.call("G1_isZero", pairingG1 + i * g1Size) === 1);
    if (areZero.includes(true)) return !areZero.includes(false);
    module.bytes.set(power64G2, scratch);
    module.call("G2_deserialize", pairingG2, scratch, power64G2.length);
    module.bytes.set(this.#constants.subarray(g1Size, g1Size + g2Size), pairingG2 + g2Size);
    module.call("_millerLoopVec", target, pairingG1, pairingG2, 2);
    module.call("_finalExp", target, target);
    return module.call("GT_isOne", target) === 1;
  }

  #read(to: number, encoded: Bytes, scratch: number): boolean {
    const module = this.#module;
    if (!isCanonical(encoded)) return false;
    module.bytes.set(encoded, scratch);
    return (
      module.call("G1_deserialize", to, scratch, ENCODED_SIZE) === ENCODED_SIZE &&
      module.call("G1_isValidOrder", to) === 1
    );
  }
}

const modulus = padStart(fromInteger(bls12_381.fields.Fp.ORDER), ENCODED_SIZE);
const infinity = new Uint8Array(ENCODED_SIZE).fill(0xc0, 0, 1);

/** Mcl accepts several encodings of some points, but only the canonical one is valid here. */
function isCanonical(encoded: Bytes): boolean {
  const flags = (encoded[0] as number) & 0xe0; // The top bits: 0x80 compressed, 0x40 infinity, 0x20 sign.
  if (flags & 0x40) return areEqual(encoded, infinity);
  return (flags & 0x80) !== 0 && compare(encoded.with(0, (encoded[0] as number) & 0x1f), modulus) < 0;
}
