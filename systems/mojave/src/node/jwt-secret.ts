import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { type Bytes, fromHex } from "@coracle/evm";
import { readText } from "@coracle/kube/text";
import { MojaveError } from "../errors.ts";
import { createSecretFile } from "../secret-file.ts";

/**
 * The secret of `authrpc`: 32 bytes in hexadecimal. Creates the file if it does not exist, readable only by this user.
 * Rejects with `config` if the file contains something else.
 */
export async function jwtSecret(dir: string, name: string): Promise<Bytes> {
  const file = resolve(dir, name);
  await createSecretFile(file, randomBytes(32).toString("hex")).catch((error: Error) => {
    throw new MojaveError("config", `${file} can't be written: ${error.message}`, { cause: error });
  });
  const text = (await readText(file)).trim();
  try {
    return fromHex(text.startsWith("0x") ? text : `0x${text}`, 32);
  } catch {
    throw new MojaveError("config", `${file} must have 32 bytes in hex. If you remove it, a new secret is created.`);
  }
}
