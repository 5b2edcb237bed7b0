/**
 * Prints results as text, or as JSON with `--json`. Progress goes to stderr, so that stdout only contains the result.
 */
import { writeOut } from "@coracle/base/terminal";
export interface Output {
  /** Prints `value` as JSON, or the result of `text`. */
  result(value: unknown, text: () => string): void;
}

/** `edit` is applied to text only. */
export const createOutput = (json: boolean, edit = (text: string) => text): Output => ({
  result: (value, text) => writeOut(`${json ? JSON.stringify(value, undefined, 2) : edit(text())}\n`),
});
