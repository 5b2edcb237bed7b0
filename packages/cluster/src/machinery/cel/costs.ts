/** What CEL's operators and functions cost, given their arguments. */
import { Optional } from "@marcbachmann/cel-js";
import { MAX_CALL_COST } from "./budget.ts";
import { patternCost } from "./text.ts";

/** As in cel-go, reading ten characters costs 1. */
const scanCost = (size: number) => Math.ceil(size / 10);

/** The number of characters, items or fields. */
function sizeOf(value: unknown): number {
  if (typeof value === "string" || Array.isArray(value) || value instanceof Uint8Array) return value.length;
  return typeof value === "object" && value !== null ? Object.keys(value).length : 1;
}

/** The cost of listing the keys of a map, which is also how they are counted. Other values cost nothing. */
export const keysCost = (value: unknown): number =>
  typeof value === "object" && !Array.isArray(value) && !(value instanceof Uint8Array) ? sizeOf(value) : 0;

/** The size of everything that a comparison may have to look at. */
function deepSizeOf(value: unknown): number {
  let size = 0;
  const stack = [value];
  while (stack.length > 0) {
    const next = stack.pop();
    size += typeof next === "string" ? next.length : 1;
    if (next instanceof Optional) stack.push(next.orValue(null));
    else if (typeof next === "object" && next !== null) for (const inner of Object.values(next)) stack.push(inner);
    if (size > MAX_CALL_COST * 10) return size;
  }
  return size;
}

const equalityCost = (a: unknown, b: unknown) => {
  if (sizeOf(a) !== sizeOf(b)) return 1 + keysCost(a) + keysCost(b);
  return typeof a === "object" ? deepSizeOf(a) : scanCost(sizeOf(a));
};
const orderingCost = (a: unknown, b: unknown) => scanCost(Math.min(sizeOf(a), sizeOf(b)));
const concatenationCost = (a: unknown, b: unknown) => scanCost(sizeOf(a) + sizeOf(b));

export const operatorCosts: Readonly<Record<string, (a: unknown, b: unknown) => number>> = {
  "==": equalityCost,
  "!=": equalityCost,
  "<": orderingCost,
  "<=": orderingCost,
  ">": orderingCost,
  ">=": orderingCost,
  "+": concatenationCost,
  in: (value, list) =>
    Array.isArray(list) ? Math.ceil(list.length * (1 + deepSizeOf(value) / 1000)) : 1 + keysCost(list),
};

type CallCost = (args: readonly unknown[]) => number;

const receiverScanCost: CallCost = ([text]) => scanCost(sizeOf(text));
/**
 * Charged for all searches, not only for `contains` as in Kubernetes: JavaScript may compare all of `sought` at each
 * position of the text.
 */
const searchCost: CallCost = ([text, sought]) =>
  typeof text === "string" ? Math.max(1, scanCost(text.length) * scanCost(sizeOf(sought))) : scanCost(deepSizeOf(text));
/** Each item of one list is compared with each of the other. */
const pairwiseCost: CallCost = ([, a, b]) => Math.max(1, sizeOf(a) * (sizeOf(b) + scanCost(deepSizeOf(b))));
const argumentScanCost: CallCost = ([, text]) => scanCost(sizeOf(text));
const regexCost: CallCost = ([text, source]) =>
  typeof text === "string" && typeof source === "string" ? patternCost(text, source) : 1;
const listScanCost: CallCost = ([list]) =>
  Array.isArray(list) ? Math.max(list.length, scanCost(deepSizeOf(list))) : 1;

/** The cost of a call by the function's name, given its arguments with the receiver first. Other functions cost 1. */
export const callCosts: Readonly<Record<string, CallCost>> = {
  startsWith: receiverScanCost,
  endsWith: receiverScanCost,
  bytes: receiverScanCost,
  string: receiverScanCost,
  lowerAscii: receiverScanCost,
  upperAscii: receiverScanCost,
  substring: receiverScanCost,
  trim: receiverScanCost,
  isURL: receiverScanCost,
  url: receiverScanCost,
  getQuery: ([url]) => deepSizeOf(url),
  isIP: receiverScanCost,
  ip: receiverScanCost,
  isCIDR: receiverScanCost,
  cidr: receiverScanCost,
  containsIP: argumentScanCost,
  containsCIDR: argumentScanCost,
  // Kubernetes charges 1, but here the characters are counted one by one.
  size: ([value]) => Math.max(1, keysCost(value), Math.ceil(sizeOf(value) / 100)),
  contains: (args) => (Array.isArray(args[1]) ? pairwiseCost(args) : searchCost(args)),
  equivalent: (args) => 2 * pairwiseCost(args),
  intersects: pairwiseCost,
  unwrap: ([, list]) => sizeOf(list),
  ofNonZeroValue: ([, value]) => 1 + keysCost(value),
  isSemver: receiverScanCost,
  semver: receiverScanCost,
  isCanonical: argumentScanCost,
  validate: argumentScanCost,
  quote: argumentScanCost,
  charAt: receiverScanCost,
  format: ([text, values]) => scanCost(sizeOf(text)) + deepSizeOf(values),
  indexOf: searchCost,
  lastIndexOf: searchCost,
  split: (args) => searchCost(args) + receiverScanCost(args),
  replace: ([text, from, to]) => searchCost([text, from]) + scanCost(replacedSize(text, from, to)),
  join: ([list, separator = ""]) => scanCost(2 * (deepSizeOf(list) + sizeOf(list) * sizeOf(separator))),
  matches: regexCost,
  find: regexCost,
  findAll: regexCost,
  isSorted: listScanCost,
  sum: listScanCost,
  min: listScanCost,
  max: listScanCost,
};

/** The largest text that a replacement can produce. */
const replacedSize = (text: unknown, from: unknown, to: unknown): number =>
  sizeOf(text) + Math.ceil((sizeOf(text) + 1) / Math.max(1, sizeOf(from))) * sizeOf(to);
