/** Reads the sequencers' private key from the operator's settings. */
import { addressOfKey, type Bytes, fromHex } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { readSecret } from "./token.ts";

/**
 * The key from the command line, `PRIVATE_KEY`, or the file named in `PRIVATE_KEY_FILE`. Undefined if none of them has
 * one. Throws `config`, without quoting the text.
 */
export function configuredKey(typed: string | undefined, env: NodeJS.ProcessEnv): Bytes | undefined {
  const text = typed ? typed.trim() : readSecret("PRIVATE_KEY", env);
  if (!text) return undefined;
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
