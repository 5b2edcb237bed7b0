import { readFileSync } from "node:fs";
import { join } from "node:path";
import { replaceFileSync } from "@coracle/base/files";
import { fromHex, toHex } from "../bytes/hex.ts";
import type { Genesis } from "../chain/genesis.ts";
import { EvmError } from "../errors.ts";
import { accountOf, type DevelopmentAccount } from "./accounts.ts";

/** The genesis and accounts of a development chain. They stay the same at each start in the same folder. */
export interface DevelopmentSetup {
  readonly genesis: Genesis;
  readonly accounts: readonly DevelopmentAccount[];
}

const FILE_NAME = "development.json";

/**
 * Loads the setup from `dir`. If there is none, calls `make` and saves the result. Only the user can read the file,
 * because it contains the keys. Throws EEXIST instead of replacing what another process has just saved.
 */
export function storedGenesis(dir: string, make: () => DevelopmentSetup): DevelopmentSetup {
  const path = join(dir, FILE_NAME);
  const kept = readIfExists(path);
  if (kept === undefined) {
    const { genesis, accounts } = make();
    const keys = accounts.map(({ privateKey }) => toHex(privateKey));
    replaceFileSync(path, [`${JSON.stringify({ genesis, keys }, undefined, 2)}\n`], { overwrite: false });
    return { genesis, accounts };
  }
  try {
    const { genesis, keys } = JSON.parse(kept) as { genesis: Genesis; keys: readonly string[] };
    return { genesis, accounts: keys.map((key) => accountOf(fromHex(key, 32))) };
  } catch (cause) {
    throw new EvmError("corrupt", `${path} can't be read: restore it, or take an empty folder for a new chain.`, {
      cause,
    });
  }
}

function readIfExists(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
