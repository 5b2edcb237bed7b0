/** The option `--min-retain-blocks`, which turns on the pruning of old blocks. */
import { InvalidArgumentError } from "commander";
import { integer, type OptionRow } from "./table.ts";

/** A new node executes the blocks of a shorter chain instead of copying it, and needs them all. */
const MIN_BLOCKS = 10_000;

export const MIN_RETAIN_BLOCKS: OptionRow = {
  flags: "--min-retain-blocks <count>",
  env: "MIN_RETAIN_BLOCKS",
  help: `how many of the newest blocks to keep, at least ${MIN_BLOCKS}; 0 keeps all`,
  default: 0,
  parse: (text) => {
    const count = integer(0, Number.MAX_SAFE_INTEGER)(text);
    if (count === 0 || count >= MIN_BLOCKS) return count;
    throw new InvalidArgumentError(`Expected 0, or at least ${MIN_BLOCKS}.`);
  },
};
