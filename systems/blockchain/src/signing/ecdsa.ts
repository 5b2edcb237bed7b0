/** Creates signatures in the form that transactions contain. */
import { randomBytes } from "node:crypto";
import { pointFromScalar, sign, signSchnorr } from "tiny-secp256k1";
import { sigHash } from "../script/signature-encoding.ts";

/**
 * An ECDSA signature of a 32-byte hash, DER-encoded and followed by the sighash byte. It is deterministic (RFC 6979)
 * and has a low S. R is always below 2^255, so the signature never exceeds 71 bytes and fees can be calculated
 * beforehand. The counter enters the nonce as in Bitcoin Core, so both produce equal signatures for equal keys and
 * hashes.
 */
export function signEcdsa(hash: Uint8Array, privateKey: Uint8Array, sighashType: number): Buffer {
  let signature = sign(hash, privateKey);
  // Each attempt succeeds with a probability of one half.
  for (let counter = 1; signature[0]! >= 0x80; counter++) {
    const extra = Buffer.alloc(32);
    extra.writeUInt32LE(counter);
    signature = sign(hash, privateKey, extra);
  }
  return encodedWith(signature, sighashType);
}

/** As `signEcdsa`, but strictly by RFC 6979. R may need one more byte. */
export const signEcdsaWithoutGrinding: typeof signEcdsa = (hash, privateKey, sighashType) =>
  encodedWith(sign(hash, privateKey), sighashType);

const encodedWith = (signature: Uint8Array, sighashType: number): Buffer =>
  Buffer.concat([derOf(signature), Buffer.of(sighashType)]);

/** A BIP 340 signature with new auxiliary randomness. The sighash byte is omitted if it is the default. */
export function signTaproot(hash: Uint8Array, privateKey: Uint8Array, sighashType: number): Buffer {
  const signature = Buffer.from(signSchnorr(hash, privateKey, randomBytes(32)));
  return sighashType === sigHash.default ? signature : Buffer.concat([signature, Buffer.of(sighashType)]);
}

/** The public key for a valid private key. */
export const publicKeyOf = (privateKey: Uint8Array, compressed = true): Buffer =>
  Buffer.from(pointFromScalar(privateKey, compressed)!);

function derOf(compact: Uint8Array): Buffer {
  const [r, s] = [integerOf(compact.subarray(0, 32)), integerOf(compact.subarray(32, 64))];
  return Buffer.concat([Buffer.of(0x30, r.length + s.length), r, s]);
}

/** Encodes a DER integer: without leading zeros, except one that keeps it positive. */
function integerOf(bytes: Uint8Array): Buffer {
  const first = bytes.findIndex((byte) => byte !== 0);
  const value = bytes.subarray(first < 0 ? bytes.length - 1 : first);
  const padding = value[0]! >= 0x80 ? [0] : [];
  return Buffer.concat([Buffer.of(2, value.length + padding.length, ...padding), value]);
}
