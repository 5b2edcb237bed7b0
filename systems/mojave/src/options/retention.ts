/** The option `--min-retain-blocks`, which turns on the pruning of old blocks. */

import { setting } from "@coracle/pod";
import { InvalidArgumentError } from "commander";

/** A new node executes the blocks of a shorter chain instead of copying it, and needs them all. */
const MIN_BLOCKS = 10_000;

export const MIN_RETAIN_BLOCKS = {
  minRetainBlocks: setting.custom({
    placeholder: "<count>",
    env: "MIN_RETAIN_BLOCKS",
    help: `how many of the newest blocks to keep, at least ${MIN_BLOCKS}; 0 keeps all`,
    default: 0,
    parse: parseCount,
  }),
};

function parseCount(text: string): number {
  const count = text.trim() === "" ? Number.NaN : Number(text);
  if (count === 0 || (count >= MIN_BLOCKS && Number.isSafeInteger(count))) return count;
  throw new InvalidArgumentError(`Expected 0, or at least ${MIN_BLOCKS}.`);
}
