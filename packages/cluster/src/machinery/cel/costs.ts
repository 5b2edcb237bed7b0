/** What CEL's operators and functions cost, given their arguments. */
import { Optional } from "@marcbachmann/cel-js";
import { MAX_CALL_COST } from "./budget.ts";
import { patternCost } from "./text.ts";

const tenth = (size: number) => Math.ceil(size / 10);

/** The number of characters, items or fields. */
function sizeOf(value: unknown): number {
  if (typeof value === "string" || Array.isArray(value) || value instanceof Uint8Array) return value.length;
  return typeof value === "object" && value !== null ? Object.keys(value).length : 1;
}

/** The cost of listing the keys of a map, which is also how they are counted. Other values cost nothing. */
export const keysCost = (value: unknown): number =>
  typeof value === "object" && !Array.isArray(value) && !(value instanceof Uint8Array) ? sizeOf(value) : 0;

/** The size of everything that a comparison may have to look at. */
function fullSizeOf(value: unknown): number {
  let size = 0;
  const waiting = [value];
  while (waiting.length > 0) {
    const next = waiting.pop();
    size += typeof next === "string" ? next.length : 1;
    if (next instanceof Optional) waiting.push(next.orValue(null));
    else if (typeof next === "object" && next !== null) for (const inner of Object.values(next)) waiting.push(inner);
    if (size > MAX_CALL_COST * 10) return size;
  }
  return size;
}

const compared = (a: unknown, b: unknown) => {
  if (sizeOf(a) !== sizeOf(b)) return 1 + keysCost(a) + keysCost(b);
  return typeof a === "object" ? fullSizeOf(a) : tenth(sizeOf(a));
};
const ordered = (a: unknown, b: unknown) => tenth(Math.min(sizeOf(a), sizeOf(b)));
const joined = (a: unknown, b: unknown) => tenth(sizeOf(a) + sizeOf(b));

export const operatorCosts: Readonly<Record<string, (a: unknown, b: unknown) => number>> = {
  "==": compared,
  "!=": compared,
  "<": ordered,
  "<=": ordered,
  ">": ordered,
  ">=": ordered,
  "+": joined,
  in: (value, list) =>
    Array.isArray(list) ? Math.ceil(list.length * (1 + fullSizeOf(value) / 1000)) : 1 + keysCost(list),
};

type CallCost = (args: readonly unknown[]) => number;

const traversal: CallCost = ([text]) => tenth(sizeOf(text));
/**
 * Charged for all searches, not only for `contains` as in Kubernetes: JavaScript may compare all of `sought` at each
 * position of the text.
 */
const search: CallCost = ([text, sought]) =>
  typeof text === "string" ? Math.max(1, tenth(text.length) * tenth(sizeOf(sought))) : tenth(fullSizeOf(text));
/** Each item of one list is compared with each of the other. */
const everyPair: CallCost = ([, a, b]) => Math.max(1, sizeOf(a) * (sizeOf(b) + tenth(fullSizeOf(b))));
const argumentTraversal: CallCost = ([, text]) => tenth(sizeOf(text));
const pattern: CallCost = ([text, source]) =>
  typeof text === "string" && typeof source === "string" ? patternCost(text, source) : 1;
const listTraversal: CallCost = ([list]) => (Array.isArray(list) ? Math.max(list.length, tenth(fullSizeOf(list))) : 1);

/** The cost of a call by the function's name, given its arguments with the receiver first. Other functions cost 1. */
export const callCosts: Readonly<Record<string, CallCost>> = {
  startsWith: traversal,
  endsWith: traversal,
  bytes: traversal,
  string: traversal,
  lowerAscii: traversal,
  upperAscii: traversal,
  substring: traversal,
  trim: traversal,
  isURL: traversal,
  url: traversal,
  getQuery: ([url]) => fullSizeOf(url),
  isIP: traversal,
  ip: traversal,
  isCIDR: traversal,
  cidr: traversal,
  containsIP: argumentTraversal,
  containsCIDR: argumentTraversal,
  // Kubernetes charges 1, but here the characters are counted one by one.
  size: ([value]) => Math.max(1, keysCost(value), Math.ceil(sizeOf(value) / 100)),
  contains: (args) => (Array.isArray(args[1]) ? everyPair(args) : search(args)),
  equivalent: (args) => 2 * everyPair(args),
  intersects: everyPair,
  unwrap: ([, list]) => sizeOf(list),
  ofNonZeroValue: ([, value]) => 1 + keysCost(value),
  isSemver: traversal,
  semver: traversal,
  isCanonical: argumentTraversal,
  validate: argumentTraversal,
  quote: argumentTraversal,
  charAt: traversal,
  format: ([text, values]) => tenth(sizeOf(text)) + fullSizeOf(values),
  indexOf: search,
  lastIndexOf: search,
  split: (args) => search(args) + traversal(args),
  replace: ([text, from, to]) => search([text, from]) + tenth(replacedSize(text, from, to)),
  join: ([list, separator = ""]) => tenth(2 * (fullSizeOf(list) + sizeOf(list) * sizeOf(separator))),
  matches: pattern,
  find: pattern,
  findAll: pattern,
  isSorted: listTraversal,
  sum: listTraversal,
  min: listTraversal,
  max: listTraversal,
};

/** The largest text that a replacement can produce. */
const replacedSize = (text: unknown, from: unknown, to: unknown): number =>
  sizeOf(text) + Math.ceil((sizeOf(text) + 1) / Math.max(1, sizeOf(from))) * sizeOf(to);
