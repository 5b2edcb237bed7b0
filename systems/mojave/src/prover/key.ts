/** The key with which a prover signs. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Bytes, fromHex, randomAccounts, toHex } from "@coracle/evm";
import { readText } from "@coracle/kube/text";
import { privateFolder } from "@coracle/pod";
import { MojaveError } from "../errors.ts";
import { createSecretFile } from "../secret-file.ts";

/**
 * Reads the key in this folder, or creates it at the first start. Rejects with `config` if the file contains no key.
 */
export async function readOrCreateKey(dir: string): Promise<Bytes> {
  const file = join(dir, "prover.key");
  if (!existsSync(file)) {
    const [account] = randomAccounts(1);
    const key = account?.privateKey as Bytes;
    await privateFolder(dir);
    await createSecretFile(file, `${toHex(key)}\n`);
  }
  return keyIn((await readText(file)).trim(), file);
}

function keyIn(text: string, file: string): Bytes {
  try {
    return fromHex(text, 32);
  } catch {
    throw new MojaveError("config", `${file} holds no private key. Put its copy back, or remove it for a new one.`);
  }
}
