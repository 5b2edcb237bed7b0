/** The key with which a prover signs. */

import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { type Bytes, fromHex, randomAccounts, toHex } from "@coracle/evm";
import { readText } from "@coracle/kube/text";
import { privateFolder } from "@coracle/pod";
import { codeOf, MojaveError } from "../errors.ts";

/**
 * Reads the key in this folder, or creates it at the first start. Rejects with `config` if the file contains no key.
 */
export async function readOrCreateKey(dir: string): Promise<Bytes> {
  const file = join(dir, "prover.key");
  const text = await readText(file).catch((error: unknown) => {
    if (codeOf(error) === "ENOENT") return undefined;
    throw error;
  });
  if (text !== undefined) return keyIn(text.trim(), file);
  const [account] = randomAccounts(1);
  const key = account?.privateKey as Bytes;
  await privateFolder(dir);
  await replaceFile(file, `${toHex(key)}\n`);
  return key;
}

function keyIn(text: string, file: string): Bytes {
  try {
    return fromHex(text, 32);
  } catch {
    throw new MojaveError("config", `${file} holds no private key. Put its copy back, or remove it for a new one.`);
  }
}
