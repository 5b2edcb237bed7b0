import { parseArgs } from "node:util";

type Value = string | number | boolean | number[];

/** Parses `--name value` for each key of `defaults`, as the type of its default. Commas separate a list's numbers. */
export function parseOptions<T extends Record<string, Value>>(defaults: T): T {
  const entries = Object.entries(defaults);
  const kinds = entries.map(([name, value]) => [name, { type: typeof value === "boolean" ? "boolean" : "string" }]);
  const given: Record<string, unknown> = parseArgs({ options: Object.fromEntries(kinds) }).values;
  return Object.fromEntries(entries.map(([name, value]) => [name, convert(given[name], value)])) as T;
}

function convert(given: unknown, fallback: Value): unknown {
  if (typeof given !== "string" || typeof fallback === "string") return given ?? fallback;
  return Array.isArray(fallback) ? given.split(",").filter(Boolean).map(toNumber) : toNumber(given);
}

function toNumber(text: string): number {
  if (Number.isNaN(Number(text))) throw new TypeError(`"${text}" is not a number.`);
  return Number(text);
}
