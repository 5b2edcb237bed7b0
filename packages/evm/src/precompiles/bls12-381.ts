/** The precompiles for the curve BLS12-381 (EIP-2537): in WebAssembly once `fast` is loaded, else in JavaScript. */
import { type AffinePoint, pippenger } from "@noble/curves/abstract/curve.js";
import type { WeierstrassPoint, WeierstrassPointCons } from "@noble/curves/abstract/weierstrass.js";
import { bls12_381 } from "@noble/curves/bls12-381.js";
import { concat } from "../bytes/bytes.ts";
import { fromInteger, padStart } from "../bytes/integers.ts";
import type { Bytes } from "../types.ts";
import { discountsG1, discountsG2 } from "./bls12-381-discounts.ts";
import { fast } from "./fast.ts";
import { pointAt } from "./points.ts";
import { booleanOutput, FALSE_WORD, integerAt, priced, TRUE_WORD } from "./precompile.ts";

const { Fp, Fp2, Fp12, Fr } = bls12_381.fields;
type Fp2 = typeof Fp2.ONE;

/** One of the two groups: the format of its points, and the price of multiplications. */
interface Group<Field> {
  readonly curve: WeierstrassPointCons<Field>;
  readonly size: number;
  readonly multiplyGas: bigint;
  readonly discounts: readonly number[];
  /** Reads a point on the curve without checking its order. */
  read(input: Bytes, at: number): WeierstrassPoint<Field> | undefined;
  write(value: Field): Bytes;
}

/** Reads a field element from 64 bytes. Callers refuse values outside of the field, which has 381 bits. */
const readFp = (input: Bytes, at: number): bigint => integerAt(input, at, 64);
const writeFp = (value: bigint): Bytes => padStart(fromInteger(value), 64);
const readFp2 = (input: Bytes, at: number): Fp2 => ({ c0: readFp(input, at), c1: readFp(input, at + 64) });

const g1: Group<bigint> = {
  curve: bls12_381.G1.Point,
  size: 128,
  multiplyGas: 12_000n,
  discounts: discountsG1,
  read: (input, at) => pointAt(bls12_381.G1.Point, Fp, readFp(input, at), readFp(input, at + 64)),
  write: writeFp,
};
const g2: Group<Fp2> = {
  curve: bls12_381.G2.Point,
  size: 256,
  multiplyGas: 22_500n,
  discounts: discountsG2,
  read: (input, at) => pointAt(bls12_381.G2.Point, Fp2, readFp2(input, at), readFp2(input, at + 128)),
  write: ({ c0, c1 }) => concat(writeFp(c0), writeFp(c1)),
};

const write = <Field>(group: Group<Field>, { x, y }: AffinePoint<Field>): Bytes =>
  concat(group.write(x), group.write(y));

type Run = (input: Bytes) => Bytes | undefined;

/** Multiplication and pairing require points of the subgroup; addition does not. */
function readInSubgroup<Field>(group: Group<Field>, input: Bytes, at: number): WeierstrassPoint<Field> | undefined {
  const point = group.read(input, at);
  return point && (point.is0() || point.isTorsionFree()) ? point : undefined;
}

const addPrecompile = <Field>(group: Group<Field>, gas: bigint, fastVersion: () => Run | undefined) =>
  priced(
    () => gas,
    (input) => {
      if (input.length !== 2 * group.size) return undefined;
      const run = fastVersion();
      if (run) return run(input);
      const [a, b] = [group.read(input, 0), group.read(input, group.size)];
      return a && b && write(group, a.add(b).toAffine());
    },
  );

/** Multiplies points with scalars and adds the results. The price per point falls with their number. */
function msmPrecompile<Field>(group: Group<Field>, fastVersion: () => Run | undefined) {
  const entry = group.size + 32;
  const cost = ({ length }: Bytes): bigint => {
    const count = Math.floor(length / entry);
    const discount = group.discounts[Math.min(count, group.discounts.length) - 1] ?? 0;
    return (BigInt(count) * group.multiplyGas * BigInt(discount)) / 1000n;
  };
  return priced(cost, (input) => {
    if (input.length === 0 || input.length % entry !== 0) return undefined;
    const run = fastVersion();
    if (run) return run(input);
    const points: WeierstrassPoint<Field>[] = [];
    const scalars: bigint[] = [];
    for (let at = 0; at < input.length; at += entry) {
      const point = readInSubgroup(group, input, at);
      if (!point) return undefined;
      points.push(point);
      scalars.push(Fr.create(integerAt(input, at + group.size)));
    }
    return write(group, pippenger(group.curve, points, scalars).toAffine());
  });
}

const pairSize = g1.size + g2.size;

function pairing(input: Bytes): Bytes | undefined {
  if (input.length === 0 || input.length % pairSize !== 0) return undefined;
  if (fast) return booleanOutput(fast.bls.isPairingOne(input));
  const pairs = [];
  for (let at = 0; at < input.length; at += pairSize) {
    const pair = { g1: readInSubgroup(g1, input, at), g2: readInSubgroup(g2, input, at + g1.size) };
    if (!pair.g1 || !pair.g2) return undefined;
    // A pairing with infinity is 1 and does not change the product.
    if (!pair.g1.is0() && !pair.g2.is0()) pairs.push({ g1: pair.g1, g2: pair.g2 });
  }
  return Fp12.eql(bls12_381.pairingBatch(pairs), Fp12.ONE) ? TRUE_WORD : FALSE_WORD;
}

/** Maps a field element to a point of the subgroup. */
function mapFp(input: Bytes): Bytes | undefined {
  const value = readFp(input, 0);
  if (input.length !== 64 || !Fp.isValid(value)) return undefined;
  if (fast) return fast.blsMaps.toG1(input);
  // The function accepts a bigint here, though its type requires an array as for G2.
  return write(g1, bls12_381.G1.mapToCurve(value as unknown as bigint[]));
}

function mapFp2(input: Bytes): Bytes | undefined {
  const { c0, c1 } = readFp2(input, 0);
  if (input.length !== 128 || !Fp.isValid(c0) || !Fp.isValid(c1)) return undefined;
  if (fast) return fast.blsMaps.toG2(input);
  return write(g2, bls12_381.G2.mapToCurve([c0, c1]));
}

export const bls = {
  addG1: addPrecompile(g1, 375n, () => fast?.bls.addG1),
  sumG1: msmPrecompile(g1, () => fast?.bls.sumG1),
  addG2: addPrecompile(g2, 600n, () => fast?.bls.addG2),
  sumG2: msmPrecompile(g2, () => fast?.bls.sumG2),
  pairing: priced(({ length }) => 37_700n + 32_600n * BigInt(Math.floor(length / pairSize)), pairing),
  mapFp: priced(() => 5500n, mapFp),
  mapFp2: priced(() => 23_800n, mapFp2),
};
