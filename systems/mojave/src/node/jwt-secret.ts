import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import { type Bytes, fromHex } from "@coracle/evm";
import { readText } from "@coracle/kube/text";
import { codeOf, MojaveError } from "../errors.ts";

/**
 * The secret of `authrpc`: 32 bytes in hexadecimal. Creates the file if it does not exist, readable only by this user.
 * Rejects with `config` if the file contains something else.
 */
export async function jwtSecret(dir: string, name: string): Promise<Bytes> {
  const file = resolve(dir, name);
  const newSecret = randomBytes(32).toString("hex");
  const wasCreated = await writeFile(file, newSecret, { flag: "wx", mode: 0o600 }).then(
    () => true,
    (error: unknown) => {
      if (codeOf(error) === "EEXIST") return false;
      throw new MojaveError("config", `${file} can't be written: ${(error as Error).message}`, { cause: error });
    },
  );
  const text = wasCreated ? newSecret : (await readText(file)).trim();
  try {
    return fromHex(text.startsWith("0x") ? text : `0x${text}`, 32);
  } catch {
    throw new MojaveError("config", `${file} must have 32 bytes in hex. If you remove it, a new secret is created.`);
  }
}
