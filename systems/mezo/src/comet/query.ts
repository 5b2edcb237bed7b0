/** Parses and evaluates CometBFT's event queries, such as `tm.event='Tx' AND tx.height>5`. */
import { MezoError } from "../errors.ts";
import type { Event } from "./format/transaction.ts";

type Operator = "=" | "<" | "<=" | ">" | ">=" | "CONTAINS" | "EXISTS";

interface Condition {
  readonly tag: string;
  readonly operator: Operator;
  readonly operand: string;
  readonly isNumber: boolean;
}

export type Query = readonly Condition[];

/** All values of an event by `type.key`. */
export type Tags = ReadonlyMap<string, readonly string[]>;

const MAX_LENGTH = 512;
const CONDITION =
  /\s*([\w.-]+)\s*(?:(EXISTS)|(CONTAINS)\s*'([^']*)'|(=)\s*'([^']*)'|(=|<=|>=|<|>)\s*(\d+(?:\.\d+)?))\s*(AND\s|$)/y;

/** Throws MezoError `usage` if the query is not valid. */
export function parseQuery(text: string): Query {
  if (text.length > MAX_LENGTH) throw new MezoError("usage", "maximum query length exceeded");
  const conditions: Condition[] = [];
  CONDITION.lastIndex = 0;
  let hasMoreConditions = true;
  while (hasMoreConditions) {
    const at = CONDITION.lastIndex;
    const found = CONDITION.exec(text);
    if (!found)
      throw new MezoError(
        "usage",
        `failed to parse query at ${JSON.stringify(text.slice(at, at + 40))}: write conditions such as tm.event='Tx' or tx.height>5, with AND between them`,
      );
    const [, tag = "", exists, contains, substring = "", equals, exactText = "", compares, number = "", and = ""] =
      found;
    const operator = (exists ?? contains ?? equals ?? compares) as Operator;
    conditions.push({ tag, operator, operand: substring || exactText || number, isNumber: compares !== undefined });
    hasMoreConditions = and !== "";
  }
  return conditions;
}

/** Whether each condition is true for at least one value. */
export const isMatch = (query: Query, tags: Tags): boolean =>
  query.every((condition) => tags.get(condition.tag)?.some((value) => matchesCondition(condition, value)) ?? false);

const COMPARISONS: Readonly<Record<string, (order: number) => boolean>> = {
  "=": (order) => order === 0,
  "<": (order) => order < 0,
  "<=": (order) => order <= 0,
  ">": (order) => order > 0,
  ">=": (order) => order >= 0,
};

function matchesCondition({ operator, operand, isNumber }: Condition, value: string): boolean {
  if (operator === "EXISTS") return true;
  if (operator === "CONTAINS") return value.includes(operand);
  if (!isNumber) return value === operand;
  // A unit may follow the number, as in 5abtc.
  const [number] = /^\d+(\.\d+)?/.exec(value) ?? [];
  return number !== undefined && (COMPARISONS[operator]?.(compare(number, operand)) ?? false);
}

/** Compares as bigints, because amounts can exceed 2^53. */
function compare(a: string, b: string): number {
  if (a.includes(".") || b.includes(".")) return Number(a) - Number(b);
  const [left, right] = [BigInt(a), BigInt(b)];
  return left < right ? -1 : Number(left > right);
}

export interface Range {
  readonly first: number;
  readonly last: number;
}

/** Limits the range to the heights that can match the conditions on `tag`. */
export function rangeOf(query: Query, tag: string, { first, last }: Range): Range {
  let range = { first, last };
  for (const { operator, operand } of query.filter((condition) => condition.tag === tag)) {
    const height = Number(operand);
    if (operator === "=" || operator === ">=") range = { ...range, first: Math.max(range.first, Math.ceil(height)) };
    if (operator === ">") range = { ...range, first: Math.max(range.first, Math.floor(height) + 1) };
    if (operator === "=" || operator === "<=") range = { ...range, last: Math.min(range.last, Math.floor(height)) };
    if (operator === "<") range = { ...range, last: Math.min(range.last, Math.ceil(height) - 1) };
  }
  return range;
}

export function tagsOf(events: readonly Event[], more: Readonly<Record<string, string>> = {}): Tags {
  const tags = new Map<string, string[]>(Object.entries(more).map(([tag, value]) => [tag, [value]]));
  for (const { type, attributes } of events)
    for (const { key, value } of attributes) {
      const tag = `${type}.${key}`;
      const values = tags.get(tag);
      if (values) values.push(value);
      else tags.set(tag, [value]);
    }
  return tags;
}
