/**
 * Label selectors in kubectl's syntax and as LabelSelector objects. Both are parsed once, to a list of requirements.
 */
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import { parseRequirements } from "./selector-parser.ts";

export type Labels = Readonly<Record<string, string>>;

export type Operator = "In" | "NotIn" | "Exists" | "DoesNotExist" | "GreaterThan" | "LessThan";

export interface Requirement {
  readonly key: string;
  readonly operator: Operator;
  readonly values: readonly string[];
}

/** All requirements must hold. An empty list selects everything. */
export type Selector = readonly Requirement[];

/** Selects nothing. This is what an absent LabelSelector means to most controllers. */
export const selectNothing: Selector = [{ key: "", operator: "In", values: [] }];

/** With more values than this, a requirement uses a set instead of comparing them one by one for each object. */
const MAX_COMPARED = 16;
const sets = new WeakMap<readonly string[], ReadonlySet<string>>();

function isAmong(value: string, values: readonly string[]): boolean {
  if (values.length <= MAX_COMPARED) return values.includes(value);
  const known = sets.get(values) ?? new Set(values);
  sets.set(values, known);
  return known.has(value);
}

const tests: Record<Operator, (value: string | undefined, values: readonly string[]) => boolean> = {
  In: (value, values) => value !== undefined && isAmong(value, values),
  NotIn: (value, values) => value === undefined || !isAmong(value, values),
  Exists: (value) => value !== undefined,
  DoesNotExist: (value) => value === undefined,
  GreaterThan: (value, [bound]) => isInteger(value) && Number(value) > Number(bound),
  LessThan: (value, [bound]) => isInteger(value) && Number(value) < Number(bound),
};

const isInteger = (text: string | undefined): text is string => text !== undefined && /^-?\d+$/.test(text);

/** Whether the labels satisfy the selector. An absent map counts as empty. */
export const matchesSelector = (selector: Selector, labels: Labels | undefined): boolean =>
  selector.every(({ key, operator, values }) =>
    tests[operator](labels && Object.hasOwn(labels, key) ? labels[key] : undefined, values),
  );

/** Selects by exact labels, as in a Service's `spec.selector`. */
export const selectorOfLabels = (labels: Labels): Selector =>
  Object.entries(labels).map(([key, value]) => ({ key, operator: "In", values: [value] }));

/** `{}` selects everything. An absent selector selects nothing. */
export function selectorOf(selector: LabelSelector | undefined): Selector {
  if (!selector) return selectNothing;
  const expressions = (selector.matchExpressions ?? []).map(({ key, operator, values }) => ({
    key,
    operator: operator as Operator,
    values: values ?? [],
  }));
  return [...selectorOfLabels(selector.matchLabels ?? {}), ...expressions];
}

/** Parses kubectl's syntax, such as `app=web,tier in (a, b),!old`. Throws BadRequest. */
export const parseSelector = (text: string): Selector => parseRequirements(text);

/** How each operator is written in kubectl's syntax. */
const formats: Readonly<Record<Operator, (key: string, values: readonly string[]) => string>> = {
  In: (key, values) => (values.length === 1 ? `${key}=${values[0]}` : `${key} in (${[...values].sort().join(",")})`),
  NotIn: (key, values) =>
    values.length === 1 ? `${key}!=${values[0]}` : `${key} notin (${[...values].sort().join(",")})`,
  Exists: (key) => key,
  DoesNotExist: (key) => `!${key}`,
  GreaterThan: (key, [bound]) => `${key}>${bound}`,
  LessThan: (key, [bound]) => `${key}<${bound}`,
};

/** Formats a selector in kubectl's syntax, sorted by key. */
export const formatSelector = (selector: Selector): string =>
  [...selector]
    .sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))
    .map(({ key, operator, values }) => formats[operator](key, values))
    .join(",");
