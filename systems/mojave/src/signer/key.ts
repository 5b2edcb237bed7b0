/**
 * A signer's key. It has a file of its own, apart from the data: the data can be derived again, and the key can't.
 * `PRIVATE_KEY` is not read, so that a shell with the sequencers' key can't make that a signer's key by mistake.
 *
 * @format mojave: `signer.key`
 * The private key in hex. Beside it, a file `signer.key.exported-...` notes that a copy exists. A copy from
 * `export-key --with-custody` has a second line, `# CUSTODY=...`.
 * @since 0.2.0: the `exported` file and the second line. Older releases ignore the file. They can import a copy only if
 * you remove the second line.
 */

import { accessSync, constants, existsSync } from "node:fs";
import { dirname } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { privateFolder } from "@coracle/pod";
import { schnorr } from "@noble/curves/secp256k1.js";
import { MojaveError } from "../errors.ts";
import { forgetFingerprint, type KeyFormat, readKeyFile, scrubKeyFile, textIn } from "../integrity/key-file.ts";

export interface SignerKey {
  readonly privateKey: Uint8Array;
  /** The x-only key of BIP 340, in hex. */
  readonly publicKey: string;
}

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const keyOf = (privateKey: Uint8Array): SignerKey => ({
  privateKey,
  publicKey: hexOf(schnorr.getPublicKey(privateKey)),
});

export const keyText = ({ privateKey }: SignerKey): string => `${hexOf(privateKey)}\n`;

/** A copy with all that spending needs: the multisig's script is made from the public keys in `CUSTODY`. */
export const exportText = (key: SignerKey, custody: string | undefined): string =>
  `${keyText(key)}${custody ? `# CUSTODY=${custody}\n` : ""}`;

const exportMarkOf = (file: string, { publicKey }: SignerKey): string => `${file}.exported-${publicKey.slice(0, 16)}`;

/** Notes that a copy of the key exists. A full or read-only volume must not keep anybody from making one. */
export const markExported = (file: string, key: SignerKey): Promise<void> =>
  replaceFile(exportMarkOf(file, key), `${new Date().toISOString()}\n`).catch(() => undefined);

/** A key in a read-only folder, as from a Secret, was made elsewhere. */
export function isNeverExported(file: string, key: SignerKey): boolean {
  try {
    accessSync(dirname(file), constants.W_OK);
  } catch {
    return false;
  }
  return !existsSync(exportMarkOf(file, key));
}

/** Undefined unless the text is a private key. Lines that begin with # are ignored. */
export function parseKey(text: string): SignerKey | undefined {
  const digits = /^(?:0x)?([0-9a-f]{64})$/i.exec(text.replace(/^#.*$/gm, "").trim())?.[1];
  try {
    return digits === undefined ? undefined : keyOf(Buffer.from(digits, "hex"));
  } catch {
    return undefined;
  }
}

const FORMAT: KeyFormat = {
  parse: (text) => parseKey(text)?.privateKey,
  advice: "Put its copy back with mojave-signer import-key < COPY, and restart the signer.",
};

/** Undefined if there never was a key. Rejects with `config` if it is damaged or gone, without quoting it. */
export async function readKey(file: string): Promise<SignerKey | undefined> {
  const privateKey = await readKeyFile(file, FORMAT);
  return privateKey && keyOf(privateKey);
}

export const scrubKey = (file: string, key: SignerKey): Promise<void> => scrubKeyFile(file, FORMAT, key.privateKey);

/** Reads the key, or creates it. A new key is on the disk before anybody learns of it, since coins may be sent to it. */
export async function readOrCreateKey(file: string): Promise<SignerKey> {
  const found = await readKey(file);
  if (found) return found;
  const key = keyOf(schnorr.utils.randomSecretKey());
  await privateFolder(dirname(file));
  await replaceFile(file, keyText(key), { overwrite: false });
  return (await readKey(file)) as SignerKey;
}

export interface ImportResult {
  readonly publicKey: string;
  /** Where the file's former content is now. It is never deleted, because it may hold coins. */
  readonly formerFile?: string;
}

/** Rejects with `usage` unless the text is a private key. */
export async function importKey(file: string, text: string): Promise<ImportResult> {
  const key = parseKey(text);
  if (!key) throw new MojaveError("usage", "This is no private key: expected the 64 digits that export-key prints.");
  const { publicKey } = key;
  const former = await textIn(file);
  const isSame = former !== undefined && parseKey(former)?.publicKey === publicKey;
  const isReplaced = former !== undefined && !isSame;
  const formerFile = `${file}.replaced-${Date.now()}`;
  if (!isSame) await privateFolder(dirname(file));
  if (isReplaced) await replaceFile(formerFile, former, { overwrite: false });
  await forgetFingerprint(file);
  if (!isSame) await replaceFile(file, keyText(key));
  await readKey(file);
  await markExported(file, key);
  return { publicKey, ...(isReplaced && { formerFile }) };
}
