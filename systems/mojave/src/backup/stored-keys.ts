/** Reads the sequencers' private keys from a data folder, whether or not a sequencer runs on it. */
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { toHex } from "@coracle/evm";
import { recordsDirIn } from "../integrity/stores.ts";
import { privateKeysIn } from "../leader/rotation.ts";
import { recordsFileIn } from "../records/file.ts";
import { openRecords } from "../records/store.ts";

/** The keys in hex, including those in folders that a restore has set aside. Rejects if one is damaged. */
export async function storedKeys(datadir: string): Promise<readonly string[]> {
  const dir = resolve(datadir);
  const keptNames = (await readdir(dirname(dir))).filter((name) => name.startsWith(`${basename(dir)}.kept-`));
  const keys = new Set<string>();
  for (const folder of [dir, ...keptNames.map((name) => join(dirname(dir), name))].map(recordsDirIn)) {
    if (!existsSync(recordsFileIn(folder))) continue;
    const records = openRecords(folder, { isReadOnly: true });
    try {
      for (const key of privateKeysIn(records)) keys.add(toHex(key));
    } finally {
      await records.close();
    }
  }
  return [...keys];
}
