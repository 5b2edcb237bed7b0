/**
 * The keys, key origins and scripts that a signer knows. Each is looked up by its HASH160, which is how scripts refer
 * to it.
 */

import { pointFromScalar } from "tiny-secp256k1";
import { hash160, hashKey } from "../primitives/hash.ts";
import { type DerivedKey, type KeyOrigin, xOnly } from "./key.ts";
import type { Expansion } from "./scripts.ts";
import type { TaprootOutput } from "./taproot-output.ts";

const hashKeyOf = (bytes: Buffer): string => hashKey(hash160(bytes));

export class KeyStore {
  readonly #publicKeys = new Map<string, Buffer>();
  readonly #origins = new Map<string, DerivedKey>();
  readonly #privateKeys = new Map<string, Buffer>();
  readonly #scripts = new Map<string, Buffer>();
  readonly #taproot = new Map<string, TaprootOutput>();

  /** Adds what a descriptor stands for at one index. */
  addExpansion({ keys, redeemScript, witnessScript, taproot }: Expansion): void {
    for (const key of keys) {
      this.#publicKeys.set(hashKeyOf(key.publicKey), key.publicKey);
      this.#origins.set(hashKeyOf(key.publicKey), key);
      // Tapscript hashes x-only keys.
      if (taproot) this.#publicKeys.set(hashKeyOf(xOnly(key.publicKey)), key.publicKey);
    }
    for (const script of [redeemScript, witnessScript]) if (script) this.addScript(script);
    if (taproot) this.#taproot.set(hashKey(taproot.outputKey), taproot);
  }

  addScript(script: Buffer): void {
    this.#scripts.set(hashKeyOf(script), script);
  }

  /** Adds a valid private key, with its public key in compressed form or not. */
  addPrivateKey(privateKey: Buffer, isCompressed = true): void {
    const publicKey = Buffer.from(pointFromScalar(privateKey, isCompressed)!);
    this.#publicKeys.set(hashKeyOf(publicKey), publicKey);
    this.#privateKeys.set(hashKeyOf(publicKey), privateKey);
  }

  /** Forgets where keys come from. */
  dropOrigins(): void {
    this.#origins.clear();
  }

  publicKey(hash: Buffer): Buffer | undefined {
    return this.#publicKeys.get(hashKey(hash));
  }

  /** Also accepts x-only keys. */
  origin(publicKey: Buffer): KeyOrigin | undefined {
    return findWithEitherParity(publicKey, (key) => this.#origins.get(hashKeyOf(key)));
  }

  /** Also accepts x-only keys. */
  privateKey(publicKey: Buffer): Buffer | undefined {
    return findWithEitherParity(publicKey, (key) => this.#privateKeys.get(hashKeyOf(key)));
  }

  /** The script with this hash (RIPEMD-160 of SHA-256). */
  script(hash: Buffer): Buffer | undefined {
    return this.#scripts.get(hashKey(hash));
  }

  taproot(outputKey: Buffer): TaprootOutput | undefined {
    return this.#taproot.get(hashKey(outputKey));
  }
}

/** An x-only key stands for two points: with an even and with an odd y. */
function findWithEitherParity<T>(key: Buffer, find: (key: Buffer) => T | undefined): T | undefined {
  if (key.length !== 32) return find(key);
  return find(Buffer.concat([Buffer.of(2), key])) ?? find(Buffer.concat([Buffer.of(3), key]));
}
