/** Finds which keys must sign for a script. Knows only single keys, their hashes, and multisig. */
import { destinationOf } from "../address/scripts.ts";
import { keysOf } from "../script/script-keys.ts";

export interface RequiredKeys {
  /** How many signatures are needed. */
  readonly needed: number;
  /** In the order in which their signatures are given. Empty if the script names only the hash of its key. */
  readonly keys: readonly Buffer[];
  readonly isMultisig: boolean;
  readonly hash: Buffer | undefined;
}

export function requiredKeysOf(script: Buffer): RequiredKeys | undefined {
  const to = destinationOf(script);
  if (to?.kind === "pubkeyhash") return { needed: 1, keys: [], isMultisig: false, hash: to.hash };
  const found = keysOf(script);
  if (!found) return undefined;
  return { needed: found.required ?? 1, keys: found.keys, isMultisig: found.required !== undefined, hash: undefined };
}
