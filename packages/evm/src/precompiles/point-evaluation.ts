/** The KZG point evaluation precompile (EIP-4844). */
import { createHash } from "node:crypto";
import { bls12_381 } from "@noble/curves/bls12-381.js";
import { areEqual, concat } from "../bytes/bytes.ts";
import { toWord } from "../bytes/integers.ts";
import type { Bytes } from "../types.ts";
import { fast, secretG2 } from "./fast.ts";
import { integerAt, priced } from "./precompile.ts";

const { Fr, Fp12 } = bls12_381.fields;
const G1 = bls12_381.G1.Point;
const G2 = bls12_381.G2.Point;

let secret: InstanceType<typeof G2> | undefined;
/** Read when it is first needed: the check of the point takes longer than loading most of the other modules. */
const secretPoint = (): InstanceType<typeof G2> => {
  secret ??= G2.fromBytes(secretG2);
  return secret;
};
const negatedBase = G2.BASE.negate();

/** The output for a valid proof: the number of field elements in a blob, and the field's order. */
const success = concat(toWord(4096), toWord(Fr.ORDER));

/** Returns the versioned hash with which transactions name a commitment: a 1, then the last 31 bytes of its SHA-256. */
export function versionedHashOf(commitment: Bytes): Bytes {
  const hash = Uint8Array.from(createHash("sha256").update(commitment).digest());
  hash[0] = 1;
  return hash;
}

/** Whether the polynomial of `commitment` has the value `y` at `z`: e(C - y + z proof, 1) = e(proof, secret). */
export function isProven(commitment: Bytes, z: bigint, y: bigint, proof: Bytes): boolean {
  if (!Fr.isValid(z) || !Fr.isValid(y)) return false;
  if (fast) return fast.kzg.isProven(commitment, toWord(z), toWord(y), proof);
  const points = readPoints(commitment, proof);
  if (!points) return false;
  const [committed, quotient] = points;
  // With z on this side, only multiplications in G1 remain. They cost a fraction of those in G2.
  const left = committed.subtract(G1.BASE.multiplyUnsafe(y)).add(quotient.multiplyUnsafe(z));
  const pairs = [
    { g1: left, g2: negatedBase },
    { g1: quotient, g2: secretPoint() },
  ].filter((pair) => !pair.g1.is0() && !pair.g2.is0());
  return Fp12.eql(bls12_381.pairingBatch(pairs), Fp12.ONE);
}

function readPoints(...encoded: readonly [Bytes, Bytes]) {
  try {
    // `fromBytes` checks that the points are on the curve and in the subgroup.
    return encoded.map((bytes) => G1.fromBytes(bytes)) as [InstanceType<typeof G1>, InstanceType<typeof G1>];
  } catch {
    return undefined;
  }
}

/** The input consists of versioned hash, z, y, commitment and proof (EIP-4844). */
export const pointEvaluation = priced(
  () => 50_000n,
  (input) => {
    if (input.length !== 192) return undefined;
    const commitment = input.subarray(96, 144);
    if (!areEqual(versionedHashOf(commitment), input.subarray(0, 32))) return undefined;
    const holds = isProven(commitment, integerAt(input, 32), integerAt(input, 64), input.subarray(144));
    return holds ? success : undefined;
  },
);
