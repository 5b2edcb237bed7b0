/**
 * Functions that the CEL library has, but that behave otherwise in Kubernetes. It does not let others replace them, so
 * `meter.ts`, which wraps every call, tries these first. Undefined leaves the call to the library.
 */
import { textOf } from "./string-format.ts";
import { matches } from "./text.ts";

type Replacement = (args: readonly unknown[]) => boolean | string | undefined;

export const replacements: Readonly<Record<string, Replacement>> = {
  // The library uses JavaScript's regular expressions.
  matches: ([text, pattern]) =>
    typeof text === "string" && typeof pattern === "string" ? matches(text, pattern) : undefined,
  // The library also changes letters beyond ASCII.
  lowerAscii: ([text]) => String(text).replace(/[A-Z]+/g, (letters) => letters.toLowerCase()),
  upperAscii: ([text]) => String(text).replace(/[a-z]+/g, (letters) => letters.toUpperCase()),
  // Go writes large numbers with an exponent earlier than JavaScript.
  string: ([value]) => (typeof value === "number" ? textOf(value) : undefined),
};
