/**
 * MuHash3072: a hash of a set that does not depend on its order. Bitcoin Core computes it over its coins. Each element
 * is hashed to a number, and the numbers are multiplied modulo a prime just below 2^3072.
 */
import { createCipheriv } from "node:crypto";
import { sha256 } from "../primitives/hash.ts";

const BYTES = 384;
const BITS = 3072n;
const PRIME_DIFF = 1_103_717n;
export const MU_HASH_PRIME: bigint = (1n << BITS) - PRIME_DIFF;
const LOW_MASK = (1n << BITS) - 1n;

const zeros = Buffer.alloc(BYTES);
/** Counter and nonce are always zero, since every element has its own key. */
const counterAndNonce = Buffer.alloc(16);

/** The number of an element: the ChaCha20 key stream whose key is the element's SHA-256. */
export const muHashElement = (bytes: Buffer): bigint =>
  numberOf(createCipheriv("chacha20", sha256(bytes), counterAndNonce).update(zeros));

/** Folds the overflow back instead of dividing, since 2^3072 equals `PRIME_DIFF` modulo the prime. */
export function muHashProduct(a: bigint, b: bigint): bigint {
  let product = a * b;
  while (product > LOW_MASK) product = (product & LOW_MASK) + (product >> BITS) * PRIME_DIFF;
  return product;
}

/** Internal byte order. */
export function muHashDigest(product: bigint): Buffer {
  const hex = (product % MU_HASH_PRIME).toString(16).padStart(2 * BYTES, "0");
  return sha256(Buffer.from(hex, "hex").reverse());
}

const numberOf = (bytes: Buffer): bigint => BigInt(`0x${Buffer.from(bytes).reverse().toString("hex")}`);
