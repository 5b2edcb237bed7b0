/** ed25519 keys. One kind signs votes, the other proves a node's identity. */
import { createHash, createPrivateKey, createPublicKey, type KeyObject, randomBytes, sign, verify } from "node:crypto";
import type { WireIdentity } from "@coracle/wire";
import type { Crypto } from "../core/types.ts";
import { BftError } from "../errors.ts";
import type { Key } from "../types.ts";

const PRIVATE_PREFIX = Buffer.from("302e020100300506032b657004220420", "hex");
const PUBLIC_PREFIX = Buffer.from("302a300506032b6570032100", "hex");
const PUBLIC_BYTES = 32;

/**
 * Creates a key from a secret of 32 bytes. The same secret gives the same key, so keep it. Without a secret, creates a
 * new key. Throws BftError `invalid` if the secret has another length.
 */
export function createKey(secret: Uint8Array = randomBytes(32)): Key {
  if (secret.length !== 32) throw new BftError("invalid", `a key's secret must have 32 bytes, not ${secret.length}`);
  const key = createPrivateKey({ key: Buffer.concat([PRIVATE_PREFIX, secret]), format: "der", type: "pkcs8" });
  const publicKey = createPublicKey(key).export({ format: "der", type: "spki" }).subarray(PUBLIC_PREFIX.length);
  return { publicKey: publicKey.toString("hex"), sign: (data) => sign(null, data, key) };
}

/** A node's id, as in CometBFT: the first 20 bytes of its public key's SHA-256, in hex. */
export const nodeIdOf = (publicKey: string): string =>
  createHash("sha256").update(Buffer.from(publicKey, "hex")).digest("hex").slice(0, 40);

/** Caches parsed keys, since the same few are used for every vote. */
const parsed = new Map<string, KeyObject>();
const MAX_PARSED = 4096;

function publicKeyOf(hex: string): KeyObject {
  const known = parsed.get(hex);
  if (known) return known;
  const key = createPublicKey({
    key: Buffer.concat([PUBLIC_PREFIX, Buffer.from(hex, "hex")]),
    format: "der",
    type: "spki",
  });
  if (parsed.size >= MAX_PARSED) parsed.clear();
  parsed.set(hex, key);
  return key;
}

function isSigned(publicKey: string, data: Uint8Array, signature: Uint8Array): boolean {
  try {
    return verify(null, data, publicKeyOf(publicKey), signature);
  } catch {
    return false; // The key is not valid, or is not a point on the curve.
  }
}

export const crypto: Crypto = {
  hash: (data) => createHash("sha256").update(data).digest("hex"),
  verify: (publicKey, text, signature) => isSigned(publicKey, Buffer.from(text), Buffer.from(signature, "base64")),
};

/** The proof consists of the public key, from which the id is derived, and a signature. */
export const identityOf = (key: Key): WireIdentity => ({
  sign: (transcript) => Buffer.concat([Buffer.from(key.publicKey, "hex"), key.sign(transcript)]),
  isSignedBy: (peer, transcript, proof) => {
    const publicKey = Buffer.from(proof.subarray(0, PUBLIC_BYTES)).toString("hex");
    return nodeIdOf(publicKey) === peer && isSigned(publicKey, transcript, proof.subarray(PUBLIC_BYTES));
  },
});
