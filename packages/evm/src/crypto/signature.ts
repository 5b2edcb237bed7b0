/** ECDSA on secp256k1, as Ethereum uses it: signing, and recovery of the signer's address. */
import { toInteger, writeWord } from "../bytes/integers.ts";
import { EvmError } from "../errors.ts";
import type { Address, Bytes, Hash } from "../types.ts";
import { curve, isPrivateKey } from "./curve.ts";
import { keccakView } from "./keccak.ts";

export interface Signature {
  readonly r: bigint;
  readonly s: bigint;
  /** The parity of y at the curve point whose x is r: 0 or 1. With any other value the signature is not valid. */
  readonly yParity: number;
}

/** The order of the curve's group. */
export const CURVE_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
const HALF_ORDER = CURVE_ORDER / 2n;

/**
 * Whether s is in the lower half. The same signature is also valid with the other sign of s. Since Homestead Ethereum
 * accepts only the lower one, so that nobody can change a transaction's hash.
 */
export const isLowS = ({ s }: Signature): boolean => s <= HALF_ORDER;

/** A scratch buffer for r and s. */
const compact = new Uint8Array(64);
const compactView = new DataView(compact.buffer);

/** Returns the signer's address, or undefined if the signature is invalid. Accepts a high s; see `isLowS`. */
export function recoverAddress(hash: Hash, { r, s, yParity }: Signature): Address | undefined {
  if (yParity !== 0 && yParity !== 1) return undefined;
  if (r <= 0n || s <= 0n || r >= CURVE_ORDER || s >= CURVE_ORDER) return undefined;
  writeWord(compactView, 0, r);
  writeWord(compactView, 32, s);
  const key = curve.recover(hash, compact, yParity);
  return key && addressOfPublicKey(key);
}

/** Throws `malformed` if the key does not have 32 bytes or is out of range. */
export function sign(hash: Hash, privateKey: Bytes): Signature {
  requireKey(privateKey);
  const { signature, parity } = curve.sign(hash, privateKey);
  return { r: toInteger(signature.subarray(0, 32)), s: toInteger(signature.subarray(32, 64)), yParity: parity };
}

/** Returns the uncompressed public key (65 bytes). Throws like `sign`. */
export function publicKeyOf(privateKey: Bytes): Bytes {
  requireKey(privateKey);
  return curve.publicKey(privateKey);
}

/** Returns the address that belongs to a private key. Throws like `sign`. */
export const addressOfKey = (privateKey: Bytes): Address => addressOfPublicKey(publicKeyOf(privateKey));

const addressOfPublicKey = (key: Bytes): Address => keccakView(key.subarray(1)).slice(12);

function requireKey(key: Bytes): void {
  if (!isPrivateKey(key)) throw new EvmError("malformed", "A private key is 32 bytes between 1 and the curve's order.");
}
