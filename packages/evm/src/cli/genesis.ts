/** Reads the file of `--genesis`: exactly, unless the folder's chain began with release 0.1.0's reading of it. */
import { messageOf } from "@coracle/base";
import { parseJson, readTextSync } from "@coracle/base/text";
import { areEqual } from "../bytes/bytes.ts";
import { ChainFiles } from "../chain/files.ts";
import type { Genesis } from "../chain/genesis.ts";
import { misreadingOf, parseGenesis } from "../chain/genesis-file.ts";
import { genesisHashOf } from "../chain/genesis-state.ts";
import { CONFIG_KEYS } from "../forks/schedule.ts";
import type { Hash } from "../types.ts";
import { UsageError } from "./errors.ts";
import type { Output } from "./output.ts";

export async function readGenesis(file: string, dir: string, output: Output): Promise<Genesis> {
  const genesis = await chooseReading(file, dir, output);
  // Only a warning, since a running chain may have begun with such a key.
  for (const key of Object.keys(genesis.config ?? {})) {
    const meant = key.endsWith("Block") ? key.replace(/Block$/, "Time") : key.replace(/Time$/, "Block");
    if (!CONFIG_KEYS.includes(key) && CONFIG_KEYS.includes(meant))
      output.note("warning", `Warning: config.${key} in ${file} has no effect. That fork is scheduled by ${meant}.`);
  }
  return genesis;
}

async function chooseReading(file: string, dir: string, output: Output): Promise<Genesis> {
  const orRefuse = <T>(read: () => T): T => {
    try {
      return read();
    } catch (error) {
      throw new UsageError(`--genesis ${file} can't be read: ${messageOf(error)}`);
    }
  };
  const text = orRefuse(() => readTextSync(file));
  const misreading = orRefuse(() => misreadingOf(text));
  const earlier = misreading && earlierReading(text);
  if (!earlier || !(await beginsWith(dir, earlier.hash))) return orRefuse(() => parseGenesis(text));
  output.note("warning", `Warning: ${file} is read as it was when this chain began. ${misreading}.`);
  return earlier.genesis;
}

/** Undefined if no chain can have begun so. */
function earlierReading(text: string): { readonly genesis: Genesis; readonly hash: Hash } | undefined {
  try {
    const genesis = parseJson(text) as Genesis;
    return { genesis, hash: genesisHashOf(genesis) };
  } catch {
    return undefined;
  }
}

async function beginsWith(dir: string, hash: Hash): Promise<boolean> {
  const files = await ChainFiles.open({ dir });
  try {
    const stored = files.store.mark("genesis");
    return stored !== undefined && areEqual(stored, hash);
  } finally {
    await files.close();
  }
}
