/** Verifies the KZG proofs of a blob transaction's sidecar. */
import { createHash, randomBytes } from "node:crypto";
import { concat } from "../bytes/bytes.ts";
import { toInteger, toWord } from "../bytes/integers.ts";
import { EvmError } from "../errors.ts";
import { PoolError } from "../pool/errors.ts";
import { fast } from "../precompiles/fast.ts";
import { powersG1 } from "../precompiles/kzg-setup.ts";
import { isProven } from "../precompiles/point-evaluation.ts";
import type { Bytes } from "../types.ts";
import type { BlobSidecar } from "./transaction.ts";

/** The order of BLS12-381's scalar field, to which the elements of blobs belong. */
const ORDER = 0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001n;
const BLOB_LENGTH = 4096;
const CELLS = 128;
const CELL_LENGTH = 64;

const modulo = (value: bigint): bigint => {
  const rest = value % ORDER;
  return rest < 0n ? rest + ORDER : rest;
};

function power(base: bigint, exponent: bigint): bigint {
  let result = 1n;
  for (let [left, square] = [exponent, base]; left > 0n; left >>= 1n, square = (square * square) % ORDER)
    if (left & 1n) result = (result * square) % ORDER;
  return result;
}
const invert = (value: bigint): bigint => power(value, ORDER - 2n); // Fermat's little theorem.

/** Returns the `count` roots of unity in bit-reversed order, as blobs use them. 7 generates the field (EIP-4844). */
function rootsOf(count: number): readonly bigint[] {
  const root = power(7n, (ORDER - 1n) / BigInt(count));
  const bits = Math.log2(count);
  const roots = new Array<bigint>(count);
  let value = 1n;
  for (let i = 0; i < count; i++, value = (value * root) % ORDER) roots[reverseBits(i, bits)] = value;
  return roots;
}

function reverseBits(value: number, bits: number): number {
  let result = 0;
  for (let i = 0; i < bits; i++) result |= ((value >> i) & 1) << (bits - 1 - i);
  return result;
}

let domain: readonly bigint[] | undefined;

/** Whether all blobs match their commitments, according to the included proofs (EIP-4844, EIP-7594). */
export function areBlobsProven({ version, blobs, commitments, proofs }: BlobSidecar): boolean {
  return blobs.every((blob, index) => {
    const values = readBlob(blob);
    const commitment = commitments[index] as Bytes;
    if (!values) return false;
    return version === 0
      ? isBlobProven(blob, values, commitment, proofs[index] as Bytes)
      : areCellsProven(values, commitment, proofs.slice(index * CELLS, (index + 1) * CELLS));
  });
}

/** Throws a `PoolError` if a blob does not match its commitment or a proof is wrong. */
export function requireProvenBlobs(sidecar: BlobSidecar): void {
  if (!areBlobsProven(sidecar))
    throw new PoolError("BLOBS", "a blob is not what its commitment says, or a proof is wrong");
}

/** Returns undefined if a number is outside of the field. */
function readBlob(blob: Bytes): readonly bigint[] | undefined {
  const values = Array.from({ length: BLOB_LENGTH }, (_, i) => toInteger(blob.subarray(i * 32, i * 32 + 32)));
  return values.every((value) => value < ORDER) ? values : undefined;
}

/** Verifies a blob's proof at its Fiat-Shamir challenge, a point that is derived from a hash of the blob. */
function isBlobProven(blob: Bytes, values: readonly bigint[], commitment: Bytes, proof: Bytes): boolean {
  const length = new Uint8Array(16);
  new DataView(length.buffer).setUint16(14, BLOB_LENGTH);
  const hash = createHash("sha256").update("FSBLOBVERIFY_V1_").update(length).update(blob).update(commitment);
  const point = modulo(toInteger(hash.digest()));
  return isProven(commitment, point, valueAt(values, point), proof);
}

/** Evaluates the polynomial that has these values at the roots of unity. */
function valueAt(values: readonly bigint[], point: bigint): bigint {
  domain ??= rootsOf(BLOB_LENGTH);
  const known = domain.indexOf(point);
  if (known >= 0) return values[known] as bigint;
  // Batch inversion: inverting the product of all distances needs only one division. The inverse of each distance
  // follows from the partial products.
  const products = [1n];
  for (const [i, root] of domain.entries()) products.push(((products[i] as bigint) * modulo(point - root)) % ORDER);
  let inverse = invert(products[BLOB_LENGTH] as bigint);
  let sum = 0n;
  for (let i = BLOB_LENGTH - 1; i >= 0; i--) {
    const root = domain[i] as bigint;
    sum += ((((products[i] as bigint) * inverse) % ORDER) * (((values[i] as bigint) * root) % ORDER)) % ORDER;
    inverse = (inverse * modulo(point - root)) % ORDER;
  }
  return modulo(sum * modulo(power(point, BigInt(BLOB_LENGTH)) - 1n) * invert(BigInt(BLOB_LENGTH)));
}

/**
 * Batch-verifies a blob's 128 cell proofs (EIP-7594) as a random linear combination. A cell covers the 64 points where
 * x^64 = h. Dividing the blob's polynomial gives p(x) = q(x) (x^64 - h) + i(x), and the cell's proof commits to q. So
 * at the setup's secret s, the weighted sums of q s^64 and of p - i + q h must be equal.
 */
function areCellsProven(values: readonly bigint[], commitment: Bytes, proofs: readonly Bytes[]): boolean {
  if (!fast)
    throw new EvmError("unsupported", "Blobs are checked once a chain is open, or loadFastCurves has resolved.");
  const challenge = modulo(toInteger(randomBytes(32)));
  const weights: bigint[] = [1n];
  for (let i = 1; i < CELLS; i++) weights.push(((weights[i - 1] as bigint) * challenge) % ORDER);
  const shifts = rootsOf(CELLS);
  const rest = sumOfRemainders(coefficientsOf(values), weights, shifts);
  const total = weights.reduce((sum, weight) => sum + weight, 0n);
  const terms = [
    { point: commitment, left: 0n, right: total },
    ...powersG1.map((point, i) => ({ point, left: 0n, right: -(rest[i] as bigint) })),
    ...proofs.map((point, i) => {
      const weight = weights[i] as bigint;
      return { point, left: weight, right: weight * (shifts[i] as bigint) };
    }),
  ];
  return fast.kzg.areCellsProven(
    terms.map(({ point }) => point),
    concat(...terms.map(({ left }) => toWord(left))),
    concat(...terms.map(({ right }) => toWord(modulo(right)))),
  );
}

/** Adds the polynomials i(x) of all cells, each multiplied by its weight. The remainder of x^(64 m + n) is h^m x^n. */
function sumOfRemainders(coefficients: readonly bigint[], weights: readonly bigint[], shifts: readonly bigint[]) {
  const rest = new Array<bigint>(CELL_LENGTH).fill(0n);
  let factors = weights;
  for (let m = 0; m < BLOB_LENGTH / CELL_LENGTH; m++) {
    const factor = modulo(factors.reduce((sum, value) => sum + value, 0n));
    for (let n = 0; n < CELL_LENGTH; n++)
      rest[n] = ((rest[n] as bigint) + (coefficients[m * CELL_LENGTH + n] as bigint) * factor) % ORDER;
    factors = factors.map((value, i) => (value * (shifts[i] as bigint)) % ORDER);
  }
  return rest;
}

/** An inverse Fourier transform. It needs its input in bit-reversed order, which is the order of the values. */
function coefficientsOf(values: readonly bigint[]): readonly bigint[] {
  const result = [...values];
  for (let half = 1; half < BLOB_LENGTH; half *= 2) {
    const root = invert(power(7n, (ORDER - 1n) / BigInt(half * 2)));
    let factor = 1n;
    for (let j = 0; j < half; j++, factor = (factor * root) % ORDER)
      for (let i = j; i < BLOB_LENGTH; i += 2 * half) {
        const [a, b] = [result[i] as bigint, ((result[i + half] as bigint) * factor) % ORDER];
        result[i] = a + b < ORDER ? a + b : a + b - ORDER;
        result[i + half] = a >= b ? a - b : a - b + ORDER;
      }
  }
  const scale = invert(BigInt(BLOB_LENGTH));
  return result.map((value) => (value * scale) % ORDER);
}
