import { toInteger } from "../bytes/integers.ts";
import type { Bytes, Precompile } from "../types.ts";

/**
 * Creates a precompile whose price depends only on its input. If `run` returns undefined, the input is refused and all
 * gas is lost.
 */
export const priced =
  (cost: (input: Bytes) => bigint, run: (input: Bytes) => Bytes | undefined): Precompile =>
  (input, gas) => {
    const gasUsed = cost(input);
    if (gasUsed > gas) return undefined;
    const output = run(input);
    return output && { gasUsed, output };
  };

/** Returns `length` bytes from `at` on. Bytes beyond the input's end are 0, as in the machine's memory. */
export function slice(input: Bytes, at: number, length: number): Bytes {
  const part = input.subarray(at, at + length);
  if (part.length === length) return part;
  const padded = new Uint8Array(length);
  padded.set(part);
  return padded;
}

export const integerAt = (input: Bytes, at: number, length = 32): bigint => toInteger(slice(input, at, length));

/** 1 as a 32-byte word, which pairings and signature checks return for "yes". */
export const TRUE_WORD: Bytes = Uint8Array.from({ length: 32 }, (_, index) => (index === 31 ? 1 : 0));
export const FALSE_WORD: Bytes = new Uint8Array(32);

/** Converts a result to output. Undefined means that the input was refused, and stays undefined. */
export const booleanOutput = (holds: boolean | undefined): Bytes | undefined =>
  holds === undefined ? undefined : holds ? TRUE_WORD : FALSE_WORD;
