/** The two Ed25519 keys of a node, in CometBFT's files. One proves its identity to peers, the other signs its votes. */

import { createHash, randomBytes } from "node:crypto";
import { DamageError } from "@coracle/base/integrity";
import { createKey, nodeIdOf } from "@coracle/bft";
import { base64, hex } from "@scure/base";
import { codeOf, MezoError } from "../errors.ts";
import { createFile, jsonText, readJson } from "../files.ts";

const PRIVATE = "tendermint/PrivKeyEd25519";
const PUBLIC = "tendermint/PubKeyEd25519";

export interface Ed25519Key {
  /** 32 bytes. */
  readonly seed: Uint8Array;
  readonly publicKey: Uint8Array;
  /**
   * The first 20 bytes of the public key's SHA-256, in hex. This is a node's id or, in upper case, a validator's
   * address.
   */
  readonly id: string;
}

const sha256 = (data: string | Uint8Array): Uint8Array => new Uint8Array(createHash("sha256").update(data).digest());

export const keyFromSeed = (seed: Uint8Array): Ed25519Key => {
  const { publicKey } = createKey(seed);
  return { seed, publicKey: hex.decode(publicKey), id: nodeIdOf(publicKey) };
};

const newKey = (): Ed25519Key => keyFromSeed(new Uint8Array(randomBytes(32)));

/** Derives a validator's key from a mnemonic as CometBFT does: the seed is the SHA-256 of the text. */
export const keyFromMnemonic = (mnemonic: string): Ed25519Key => keyFromSeed(sha256(mnemonic));

/** The private key in both files: the seed followed by the public key, 64 bytes. */
const privatePart = ({ seed, publicKey }: Ed25519Key) => ({
  type: PRIVATE,
  value: base64.encode(Uint8Array.of(...seed, ...publicKey)),
});

const nodeKeyText = (key: Ed25519Key): string => jsonText({ priv_key: privatePart(key) });

const validatorKeyText = (key: Ed25519Key): string =>
  jsonText({
    address: key.id.toUpperCase(),
    pub_key: { type: PUBLIC, value: base64.encode(key.publicKey) },
    priv_key: privatePart(key),
  });

/**
 * Returns the key in the file. If the file does not exist, creates it with the key from `make`. An existing key is
 * never replaced.
 */
async function loadOrCreateKey(
  path: string,
  make: () => Ed25519Key,
  textOf: (key: Ed25519Key) => string,
): Promise<Ed25519Key> {
  try {
    return await readKey(path);
  } catch (error) {
    if (codeOf(error) !== "missing") throw error;
    const key = make();
    await createFile(path, textOf(key));
    return key;
  }
}

export const loadOrCreateNodeKey = (path: string): Promise<Ed25519Key> => loadOrCreateKey(path, newKey, nodeKeyText);
export const loadOrCreateValidatorKey = (path: string, make: () => Ed25519Key = newKey): Promise<Ed25519Key> =>
  loadOrCreateKey(path, make, validatorKeyText);

/**
 * Reads a key from either file. Rejects with MezoError `missing` or `invalid`. The message never contains any part of
 * the key.
 */
export async function readKey(path: string): Promise<Ed25519Key> {
  const file = await readJson(path, "mezod init makes it");
  const value = (file as { readonly priv_key?: { readonly value?: unknown } } | null)?.priv_key?.value;
  const bytes = typeof value === "string" ? tryDecodeBase64(value) : undefined;
  if (bytes?.length === 64) {
    const key = keyFromSeed(bytes.slice(0, 32));
    if (hex.encode(key.publicKey) === hex.encode(bytes.slice(32))) return key;
  }
  throw new MezoError("invalid", `${path} holds no Ed25519 key of CometBFT. Take it from your backup.`);
}

/** Rejects with a DamageError if a file has lost its key. The public key in it serves as the checksum. */
export async function checkKeys(files: { readonly nodeKey: string; readonly validatorKey: string }): Promise<void> {
  for (const file of [files.nodeKey, files.validatorKey])
    await readKey(file).catch((error: Error) => {
      // An error with a cause says that the file could not be read, and nothing about its content.
      throw codeOf(error) === "invalid" && !error.cause
        ? new DamageError({ file, problem: "it holds no valid key" })
        : error;
    });
}

const tryDecodeBase64 = (text: string): Uint8Array | undefined => {
  try {
    return base64.decode(text);
  } catch {
    return undefined;
  }
};
