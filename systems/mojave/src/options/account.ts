import { type Address, fromHex } from "@coracle/evm";
import { MojaveError } from "../errors.ts";

/** Reads `--sequencer.address`. Undefined if it is not set. Throws `usage`. */
export function sequencerAccount(text: string | undefined): Address | undefined {
  if (!text) return undefined;
  try {
    return fromHex(text, 20);
  } catch {
    throw new MojaveError(
      "usage",
      `--sequencer.address ${text} is not an account: it has 20 bytes, such as 0x12...ef.`,
    );
  }
}
