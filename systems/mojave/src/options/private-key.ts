/** Reads the sequencers' private key from the operator's settings. */

import { addressOfKey, type Bytes, fromHex } from "@coracle/evm";
import { readTextSync } from "@coracle/kube/text";
import { MojaveError, messageOf } from "../errors.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The key from the command line, `PRIVATE_KEY`, or the file named in `PRIVATE_KEY_FILE`. Undefined if none of them has
 * one. Throws `config`, without quoting the text.
 */
export function configuredKey(typed: string | undefined, env: Environment): Bytes | undefined {
  const text = (typed || env.PRIVATE_KEY || readFile(env.PRIVATE_KEY_FILE)).trim();
  if (text === "") return undefined;
  try {
    const key = fromHex(text.startsWith("0x") ? text : `0x${text}`, 32);
    addressOfKey(key);
    return key;
  } catch {
    throw new MojaveError(
      "config",
      "The private key is not valid: it must have 32 bytes in hex. Leave it empty for a new one.",
    );
  }
}

function readFile(path: string | undefined): string {
  if (!path) return "";
  try {
    return readTextSync(path);
  } catch (error) {
    throw new MojaveError("config", `PRIVATE_KEY_FILE can't be read: ${messageOf(error)}`, { cause: error });
  }
}
