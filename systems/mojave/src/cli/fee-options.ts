/** The fee options of the commands that write to Bitcoin with the user's wallet. */

import { writeErr } from "@coracle/base/terminal";
import { type ConfigOf, setting } from "@coracle/pod";
import type { SendOptions } from "../forced/send.ts";

export const FEE_OPTIONS = {
  feeRate: setting.integer({
    placeholder: "<satoshis>",
    help: "the fee on Bitcoin for each virtual byte (default: the market's rate)",
    min: 1,
    max: 10_000,
  }),
  maxFeeRate: setting.integer({
    placeholder: "<satoshis>",
    help: "wait until the transaction is mined, and raise its fee (RBF) up to this for each virtual byte",
    min: 1,
    max: 1_000,
  }),
};

export function feesOf({
  feeRate,
  maxFeeRate,
}: ConfigOf<typeof FEE_OPTIONS>): Pick<SendOptions, "feeRate" | "bumping"> {
  const log = (line: string) => writeErr(`${line}\n`);
  return { feeRate, bumping: maxFeeRate === undefined ? undefined : { maxFeeRate, log } };
}
