import { type Address, fromHex } from "@coracle/evm";
import { MojaveError } from "../errors.ts";

/** Reads an option that names sequencers. Undefined if it is not set. Throws `usage`. */
export function sequencerAccount(text: string | undefined, flag = "--sequencer.address"): Address | undefined {
  if (!text) return undefined;
  try {
    return fromHex(text, 20);
  } catch {
    throw new MojaveError("usage", `${flag} ${text} is not an account: it has 20 bytes, such as 0x12...ef.`);
  }
}

export const successorAccount = (settings: { readonly "sequencer.successor"?: string | undefined }) =>
  sequencerAccount(settings["sequencer.successor"], "--sequencer.successor");
