/** The precompiles for the curve BN254 (alt_bn128): addition, multiplication and the pairing check. */
import { bn254 } from "@noble/curves/bn254.js";
import { concat } from "../bytes/bytes.ts";
import { toWord } from "../bytes/integers.ts";
import type { Bytes, Precompile } from "../types.ts";
import { fast } from "./fast.ts";
import { pointAt } from "./points.ts";
import { booleanOutput, FALSE_WORD, integerAt, priced, slice, TRUE_WORD } from "./precompile.ts";

const { Fp, Fp2, Fp12, Fr } = bn254.fields;
const G1 = bn254.G1.Point;
const G2 = bn254.G2.Point;
type PointG1 = InstanceType<typeof G1>;

const readG1 = (input: Bytes, at: number) => pointAt(G1, Fp, integerAt(input, at), integerAt(input, at + 32));

/** The imaginary part comes first in the input. */
const readFp2 = (input: Bytes, at: number) => ({ c0: integerAt(input, at + 32), c1: integerAt(input, at) });

function readG2(input: Bytes, at: number) {
  const point = pointAt(G2, Fp2, readFp2(input, at), readFp2(input, at + 64));
  return point && (point.is0() || point.isTorsionFree()) ? point : undefined;
}

function write(point: PointG1): Bytes {
  const { x, y } = point.toAffine();
  return concat(toWord(x), toWord(y));
}

function add(input: Bytes): Bytes | undefined {
  if (fast) return fast.bn254.addG1(slice(input, 0, 128));
  const [a, b] = [readG1(input, 0), readG1(input, 64)];
  return a && b && write(a.add(b));
}

function multiply(input: Bytes): Bytes | undefined {
  if (fast) return fast.bn254.sumG1(slice(input, 0, 96));
  const point = readG1(input, 0);
  const scalar = Fr.create(integerAt(input, 64));
  return point && write(point.is0() ? point : point.multiplyUnsafe(scalar));
}

const PAIR_SIZE = 192;

function pairing(input: Bytes): Bytes | undefined {
  if (input.length % PAIR_SIZE !== 0) return undefined;
  if (fast) return booleanOutput(fast.bn254.isPairingOne(input));
  const pairs = [];
  for (let at = 0; at < input.length; at += PAIR_SIZE) {
    const [g1, g2] = [readG1(input, at), readG2(input, at + 64)];
    if (!g1 || !g2) return undefined;
    // A pairing with infinity is 1 and does not change the product.
    if (!g1.is0() && !g2.is0()) pairs.push({ g1, g2 });
  }
  return Fp12.eql(bn254.pairingBatch(pairs), Fp12.ONE) ? TRUE_WORD : FALSE_WORD;
}

const perPair =
  (base: bigint, pair: bigint) =>
  ({ length }: Bytes): bigint =>
    base + pair * BigInt(Math.floor(length / PAIR_SIZE));

interface Curve {
  readonly add: Precompile;
  readonly multiply: Precompile;
  readonly pairing: Precompile;
}

/** The precompiles of EIP-196 and EIP-197. Since Istanbul with the prices of EIP-1108. */
export const bn254At: Readonly<Record<"byzantium" | "istanbul", Curve>> = {
  byzantium: {
    add: priced(() => 500n, add),
    multiply: priced(() => 40_000n, multiply),
    pairing: priced(perPair(100_000n, 80_000n), pairing),
  },
  istanbul: {
    add: priced(() => 150n, add),
    multiply: priced(() => 6000n, multiply),
    pairing: priced(perPair(45_000n, 34_000n), pairing),
  },
};
