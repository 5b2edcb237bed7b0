/** The key with which a prover signs. */
import { join } from "node:path";
import { type Bytes, fromHex, randomAccounts, toHex } from "@coracle/evm";
import { privateFolder } from "@coracle/pod";
import { MojaveError } from "../errors.ts";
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
  const key = await readKeyFile(file, FORMAT);
  if (key) return key;
  throw new MojaveError("config", `${file} is a link to a file that does not exist.`);
}

export const scrubKey = (dir: string, key: Bytes): Promise<void> => scrubKeyFile(fileIn(dir), FORMAT, key);
