import { usageError } from "./errors.ts";

/** Parses the integer value of an option. If it is invalid, the error names the option and its range. */
export function numberOption(
  flag: string,
  value: string | boolean | undefined,
  { min, max, otherwise }: { readonly min: number; readonly max: number; readonly otherwise: number },
): number {
  if (value === undefined) return otherwise;
  const parsed = Number(value);
  if (!Number.isInteger(parsed) || parsed < min || parsed > max)
    throw usageError(`${flag} takes a whole number from ${min} to ${max}, not ${value}.`);
  return parsed;
}

/** `--timeout`, which is given in seconds, in milliseconds. */
export const timeoutOption = (value: string | boolean | undefined, defaultSeconds: number): number =>
  numberOption("--timeout", value, { min: 1, max: 86_400, otherwise: defaultSeconds }) * 1000;
