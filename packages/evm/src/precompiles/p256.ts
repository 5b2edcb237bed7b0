/** The P256VERIFY precompile (EIP-7951): ECDSA on NIST's curve P-256. */
import { p256 } from "@noble/curves/nist.js";
import type { Bytes } from "../types.ts";
import { fast } from "./fast.ts";
import { priced, TRUE_WORD } from "./precompile.ts";

/** The input consists of the hash, r, s and the public key's coordinates, 32 bytes each. */
function isSigned(input: Bytes): boolean {
  if (fast) return fast.p256.isSigned(input);
  const key = new Uint8Array(65);
  key[0] = 4;
  key.set(input.subarray(96), 1);
  try {
    return p256.verify(input.subarray(32, 96), input.subarray(0, 32), key, { prehash: false, lowS: false });
  } catch {
    // The key is not a point of the curve.
    return false;
  }
}

/**
 * Checks signatures of passkeys and secure hardware (EIP-7951). Never fails: returns 1 if the signature is valid, and
 * nothing otherwise.
 */
export const p256Verify = priced(
  () => 6900n,
  (input) => (input.length === 160 && isSigned(input) ? TRUE_WORD : new Uint8Array()),
);
