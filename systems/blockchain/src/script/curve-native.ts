/**
 * The curve operations of `secp256k1`, if its package has a binary for this platform.
 *
 * The binding does not support BIP 340, so its recovery of a public key is used instead. Recovery computes q = r⁻¹·(s·R
 * − z·G), where R is the point whose x is r, and r, s and z can be chosen freely. Choose R as the even point of the
 * public key's x, s = −e·x and z = −s'·x, where s' and e are the signature's scalar and challenge. The result is s'·G −
 * e·P, which is exactly the point that a BIP 340 signature commits to. This costs as much as one ECDSA verification.
 */
import { createRequire } from "node:module";
import { sha256 } from "../primitives/hash.ts";
import type { Curve } from "./curve.ts";
import { wasmCurve } from "./curve-wasm.ts";
import { isHighS, lowerS } from "./signature-encoding.ts";

interface Binding {
  ecdsaVerify(signature: Uint8Array, message: Uint8Array, key: Uint8Array): boolean;
  ecdsaRecover(
    signature: Uint8Array,
    recovery: number,
    message: Uint8Array,
    compressed: boolean,
    output: Uint8Array,
  ): Uint8Array;
  publicKeyTweakAdd(key: Uint8Array, tweak: Uint8Array, compressed: boolean, output: Uint8Array): Uint8Array;
}

function load(): Binding | undefined {
  try {
    return createRequire(import.meta.url)("secp256k1/bindings.js");
  } catch {
    // No binary for this platform. The package's JavaScript fallback is slower than WebAssembly, so don't use it.
    return undefined;
  }
}

const ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
const number = (bytes: Buffer): bigint => BigInt(`0x${bytes.toString("hex")}`);

function put(target: Buffer, at: number, value: bigint): void {
  target.write(value.toString(16).padStart(64, "0"), at, "hex");
}

const challengeTag = sha256(Buffer.from("BIP0340/challenge"));
// These buffers are reused for every signature, to avoid allocations. The challenge has the tag twice, then R, P and
// the message. The others are the inputs and the output of the recovery.
const challenge = Buffer.concat([challengeTag, challengeTag, Buffer.alloc(96)]);
const recoverable = Buffer.alloc(64);
const message = Buffer.alloc(32);
const point = Buffer.alloc(33);
const evenKey = Buffer.alloc(33, 2);

function challengeOf(hash: Buffer, key: Buffer, sig: Buffer): bigint {
  sig.copy(challenge, 64, 0, 32);
  key.copy(challenge, 96, 0, 32);
  hash.copy(challenge, 128, 0, 32);
  return number(sha256(challenge)) % ORDER;
}

/** Undefined if recovery can't be used with these numbers. Only crafted signatures have such numbers. */
function verifyByRecovery(binding: Binding, hash: Buffer, key: Buffer, sig: Buffer): boolean | undefined {
  const x = number(key);
  const s = number(sig.subarray(32, 64));
  const e = challengeOf(hash, key, sig);
  if (x >= ORDER || x === 0n || s >= ORDER || s === 0n || e === 0n) return undefined;
  key.copy(recoverable, 0);
  put(recoverable, 32, ORDER - ((e * x) % ORDER));
  put(message, 0, ORDER - ((s * x) % ORDER));
  try {
    binding.ecdsaRecover(recoverable, 0, message, true, point);
  } catch {
    // The key is not a point of the curve, or the result is the point at infinity.
    return false;
  }
  return point[0] === 2 && point.compare(sig, 0, 32, 1, 33) === 0;
}

const curveOf = (binding: Binding): Curve => ({
  verifyEcdsa(hash, key, compact) {
    if (key.length !== 33 && key.length !== 65) return false;
    if (isHighS(compact)) lowerS(compact);
    try {
      return binding.ecdsaVerify(compact, hash, key);
    } catch {
      // The key is not a point of the curve.
      return false;
    }
  },
  verifySchnorr: (hash, key, sig) =>
    verifyByRecovery(binding, hash, key, sig) ?? wasmCurve.verifySchnorr(hash, key, sig),
  isTweakedKey(outputKey, parity, internalKey, tweak) {
    try {
      internalKey.copy(evenKey, 1);
      binding.publicKeyTweakAdd(evenKey, tweak, true, point);
    } catch {
      return false;
    }
    return point[0] === 2 + parity && point.compare(outputKey, 0, 32, 1, 33) === 0;
  },
  addTweak(key, tweak) {
    try {
      return Buffer.from(binding.publicKeyTweakAdd(key, tweak, true, Buffer.alloc(33)));
    } catch {
      return undefined;
    }
  },
});

const binding = load();

export const nativeCurve: Curve | undefined = binding === undefined ? undefined : curveOf(binding);
