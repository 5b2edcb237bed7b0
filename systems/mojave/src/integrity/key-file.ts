/**
 * Protects a private key's file. A key with a flipped bit is just another key, so its fingerprint is kept beside it, in
 * `FILE.check`. The key's own file keeps the format that other tools and earlier versions read.
 *
 * @format mojave: `signer.key.check` and `prover.key.check`
 * Each file contains the fingerprint of the key file next to it.
 * @since 0.2.0: older releases ignore them.
 */
import { hash } from "node:crypto";
import { readFile, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { replaceFile, syncPath } from "@coracle/base/files";
import { checkedJson, DamageError, damageIn, parseCheckedJson } from "@coracle/base/integrity";
import { readText } from "@coracle/base/text";
import { codeOf, MojaveError } from "../errors.ts";

/** A key that is mounted from a Secret has no room beside it, and is on no disk of ours. */
const NOT_WRITABLE = ["EROFS", "EACCES", "EPERM", "ENOSPC", "EDQUOT"];

const checkFileOf = (file: string): string => `${file}.check`;
const fingerprintOf = (key: Uint8Array): string => hash("sha256", key).slice(0, 16);

/** Undefined if there is no such file. */
export const textIn = (file: string): Promise<string | undefined> =>
  readText(file).catch((error: unknown) => (codeOf(error) === "ENOENT" ? undefined : Promise.reject(error)));

export interface KeyFormat {
  /** Undefined unless the text is a private key. */
  parse(text: string): Uint8Array | undefined;
  /** A sentence that says how to put a copy back. */
  readonly advice: string;
}

/**
 * Undefined if there never was a key. Records the fingerprint if there is none. Rejects with `config`, caused by a
 * DamageError, if the key has changed or is gone. The message does not quote it.
 */
export async function readKeyFile(file: string, format: KeyFormat): Promise<Uint8Array | undefined> {
  const expected = await storedFingerprint(file);
  const text = await textIn(file);
  if (text === undefined && expected === undefined) return undefined;
  const key = text === undefined ? undefined : format.parse(text);
  if (key && expected === undefined) await storeFingerprint(file, key);
  if (key && (expected === undefined || expected === fingerprintOf(key))) return key;
  // Another process has imported a key between the two reads.
  if (expected !== (await storedFingerprint(file))) return readKeyFile(file, format);
  const problem =
    text === undefined ? "it is gone" : key ? "it is not the key that was stored" : "it has no private key";
  const cause = new DamageError({ file, problem });
  const onPurpose = `If you have replaced or removed it on purpose, remove ${checkFileOf(file)}.`;
  throw new MojaveError("config", `${cause.message} ${format.advice} ${onPurpose}`, { cause });
}

/** Call this before the key is replaced, and `readKeyFile` afterwards. */
export async function forgetFingerprint(file: string): Promise<void> {
  await rm(checkFileOf(file), { force: true });
  await syncPath(dirname(file));
}

/**
 * Rejects as `readKeyFile` does. The running process may then have the last copy of the key, so it first writes that to
 * `FILE.recovered`.
 */
export async function scrubKeyFile(file: string, format: KeyFormat, key: Uint8Array): Promise<void> {
  try {
    await readKeyFile(file, format);
  } catch (error) {
    const text = `0x${Buffer.from(key).toString("hex")}\n`;
    if (damageIn(error)) await replaceFile(`${file}.recovered`, text, { overwrite: false }).catch(() => undefined);
    throw error;
  }
}

/** A fingerprint that is itself damaged says nothing about the key. */
async function storedFingerprint(file: string): Promise<unknown> {
  const path = checkFileOf(file);
  try {
    return parseCheckedJson(await readFile(path, "utf8"), path).fingerprint;
  } catch (error) {
    if (codeOf(error) === "ENOENT" || damageIn(error)) return undefined;
    throw error;
  }
}

async function storeFingerprint(file: string, key: Uint8Array): Promise<void> {
  const path = checkFileOf(file);
  try {
    await replaceFile(path, checkedJson({ fingerprint: fingerprintOf(key) }), { draft: `${path}.new-${process.pid}` });
  } catch (error) {
    if (!NOT_WRITABLE.includes(codeOf(error) ?? "")) throw error;
  }
}
