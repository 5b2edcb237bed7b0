/**
 * The elliptic curve of Ethereum's accounts (secp256k1), from libsecp256k1. Uses the native binding (`secp256k1`, whose
 * npm package contains binaries) or, if there is no binary for this platform, the WebAssembly build (`tiny-secp256k1`).
 * Both are the same C code, but the native one is several times as fast.
 */
import { createRequire } from "node:module";
import * as wasm from "tiny-secp256k1";
import type { Bytes, Hash } from "../types.ts";

interface Curve {
  /**
   * Returns the public key that signed, in 65 bytes, or undefined if no key can have signed. `signature` is r and s, 32
   * bytes each. The result is valid until the next call.
   */
  recover(hash: Hash, signature: Bytes, parity: 0 | 1): Bytes | undefined;
  /** Signs deterministically (RFC 6979), with a low s. The key must be valid. */
  sign(hash: Hash, key: Bytes): { readonly signature: Bytes; readonly parity: 0 | 1 };
  /** Returns 65 bytes. */
  publicKey(key: Bytes): Bytes;
}

interface Binding {
  ecdsaRecover(signature: Bytes, recovery: number, hash: Bytes, isCompressed: boolean, key: Bytes): Bytes;
  ecdsaSign(hash: Bytes, key: Bytes): { signature: Bytes; recid: number };
  publicKeyCreate(key: Bytes, isCompressed: boolean): Bytes;
}

const parityOf = (recovery: number): 0 | 1 => (recovery & 1 ? 1 : 0);

const wasmCurve: Curve = {
  recover(hash, signature, parity) {
    try {
      return wasm.recover(hash, signature, parity, false) ?? undefined;
    } catch {
      return undefined;
    }
  },
  sign(hash, key) {
    const { signature, recoveryId } = wasm.signRecoverable(hash, key);
    return { signature, parity: parityOf(recoveryId) };
  },
  publicKey: (key) => wasm.pointFromScalar(key, false) as Bytes,
};

/** Every array that native code sees gets memory outside the heap, which is slow to allocate and to collect. */
const scratch = { hash: new Uint8Array(32), signature: new Uint8Array(64), key: new Uint8Array(65) };

const nativeCurve = (binding: Binding): Curve => ({
  recover(hash, signature, parity) {
    if (hash.length !== 32 || signature.length !== 64) return undefined;
    scratch.hash.set(hash);
    scratch.signature.set(signature);
    try {
      return binding.ecdsaRecover(scratch.signature, parity, scratch.hash, false, scratch.key);
    } catch {
      return undefined;
    }
  },
  sign(hash, key) {
    const { signature, recid } = binding.ecdsaSign(hash, key);
    return { signature, parity: parityOf(recid) };
  },
  publicKey: (key) => binding.publicKeyCreate(key, false),
});

function load(): Curve | undefined {
  try {
    return nativeCurve(createRequire(import.meta.url)("secp256k1/bindings.js"));
  } catch {
    // There is no binary for this platform. The package's own fallback is JavaScript, which is slower than WebAssembly.
    return undefined;
  }
}

const native = load();

/** All implementations that work here. Tests compare them. */
export const curves: readonly Curve[] = native ? [native, wasmCurve] : [wasmCurve];

export const curve: Curve = native ?? wasmCurve;

export const isPrivateKey = (key: Bytes): boolean => wasm.isPrivate(key);
