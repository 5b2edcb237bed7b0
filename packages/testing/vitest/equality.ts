/**
 * Vitest compares objects by their enumerable properties. So `toMatchObject` lets a regular expression match anything,
 * and all instances of a class with only private fields are equal. These testers make such checks able to fail.
 */
import { inspect, types } from "node:util";
import { expect } from "vitest";

/** A tester returns undefined to leave the comparison to Vitest. */
type Tester = (actual: unknown, expected: unknown) => boolean | undefined;

const matchesPattern: Tester = (actual, expected) => {
  if (!types.isRegExp(expected)) return undefined;
  if (types.isRegExp(actual)) return String(actual) === String(expected);
  return typeof actual === "string" && actual.search(expected) >= 0;
};

/** An instance of a class that shows nothing of its state. */
const isOpaque = (value: unknown): boolean =>
  typeof value === "object" &&
  value !== null &&
  !(Symbol.iterator in value) &&
  Reflect.ownKeys(value).length === 0 &&
  /^\w+ \{\}$/.test(inspect(value));

const isSameInstance: Tester = (actual, expected) => (isOpaque(expected) ? actual === expected : undefined);

expect.addEqualityTesters([matchesPattern, isSameInstance]);
