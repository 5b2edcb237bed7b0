/** Finds a wallet's private keys by their public keys: those of its accounts, and those of imported descriptors. */
import { type Descriptor, parseDescriptor } from "../../descriptors/descriptor.ts";
import type { DescriptorPrefixes } from "../../descriptors/parse-key.ts";
import { publicKeyOf } from "../../signing/ecdsa.ts";
import { xOnly } from "../../signing/taproot-keys.ts";
import type { Branch, KeyPool } from "./key-pool.ts";
import type { Keychain } from "./keychain.ts";

/**
 * Finds the private key for a public key (compressed, or 32 bytes as in taproot) and returns the result of `use`.
 * Undefined if it does not have the key.
 */
export type KeySource = <T>(publicKey: Buffer, use: (privateKey: Buffer) => T) => T | undefined;

/**
 * Every private key is overwritten with zeros after use. The source throws `locked`.
 *
 * Don't keep the source for long: it remembers the descriptors that it has read, because reading one derives the keys
 * of its paths.
 */
export function privateKeys(keyPool: KeyPool, keychain: Keychain, prefixes: DescriptorPrefixes): KeySource {
  const known = new Map<string, Descriptor>();
  const parseCached = (text: string): Descriptor => {
    const descriptor = known.get(text) ?? parseDescriptor(text, prefixes);
    known.set(text, descriptor);
    return descriptor;
  };
  return (publicKey, use) => {
    const tried = new Set<Branch>();
    for (const owned of keyPool.ownersOfKey(publicKey)) {
      // Try each descriptor once: a fixed key occurs at all its indexes, perhaps thousands, and is the same at each.
      if (tried.has(owned.branch)) continue;
      tried.add(owned.branch);
      const { account } = owned.branch;
      if (account) return keychain.withKey(account, owned.index, use);
      const text = keychain.imported(owned.branch.text);
      const found = text === undefined ? undefined : withImported(parseCached(text), owned.index, publicKey, use);
      if (found) return found.result;
    }
    return undefined;
  };
}

function withImported<T>(
  descriptor: Descriptor,
  index: number,
  publicKey: Buffer,
  use: (privateKey: Buffer) => T,
): { readonly result: T } | undefined {
  const keys = descriptor.privateKeys(index);
  try {
    const key = keys.find((one) => xOnly(publicKeyOf(one)).equals(xOnly(publicKey)));
    return key && { result: use(key) };
  } finally {
    for (const key of keys) key.fill(0);
  }
}
