/**
 * Overrides of CEL library functions that behave differently in Kubernetes. The library does not allow replacing them,
 * so `meter.ts`, which wraps every call, tries these first. If one returns undefined, the library's runs.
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
