/** The key with which a prover signs. */

import { access } from "node:fs/promises";
import { join } from "node:path";
import { type Bytes, fromHex, randomAccounts, toHex } from "@coracle/evm";
import { privateFolder } from "@coracle/pod";
import { type KeyFormat, readKeyFile, scrubKeyFile } from "../integrity/key-file.ts";
import { createSecretFile } from "../secret-file.ts";

const FORMAT: KeyFormat = {
  parse: (text) => (/^0x[0-9a-f]{64}$/i.test(text.trim()) ? fromHex(text.trim().toLowerCase()) : undefined),
  advice: "Put its copy back, or remove it for a new one.",
};

const fileIn = (dir: string): string => join(dir, "prover.key");

/** Reads the key in this folder, or creates it at the first start. Rejects with `config` if it is damaged. */
export async function readOrCreateKey(dir: string): Promise<Bytes> {
  const file = fileIn(dir);
  if (!(await readKeyFile(file, FORMAT))) {
    await privateFolder(dir);
    await createSecretFile(file, `${toHex(randomAccounts(1)[0]?.privateKey as Bytes)}\n`);
  }
  await access(file); // Rejects if it is a broken symbolic link.
  return (await readKeyFile(file, FORMAT)) as Bytes;
}

export const scrubKey = (dir: string, key: Bytes): Promise<void> => scrubKeyFile(fileIn(dir), FORMAT, key);
