/**
 * Fields that this cluster stores but does not act on. Without a warning, their author would wait for an effect that
 * never comes.
 */
import { items } from "../defaulting.ts";
import { isObject } from "../json.ts";

const WITHOUT_EFFECT = "this cluster stores the field, but it has no effect";

/** Warns of each of the fields that is set. A path may have steps such as `containers[]`, for all items of a list. */
export const ignoredFieldWarnings = (
  paths: readonly string[],
  spec: unknown,
  prefix: string,
  why = WITHOUT_EFFECT,
): string[] =>
  paths.flatMap((path) => pathsOf(spec, path.split("."), prefix)).map((fieldPath) => `${fieldPath}: ${why}`);

/** The paths at which the field is set. */
function pathsOf(value: unknown, [step, ...rest]: readonly string[], fieldPath: string): string[] {
  if (step === undefined) return isEmpty(value) ? [] : [fieldPath];
  if (!isObject(value)) return [];
  if (!step.endsWith("[]")) return pathsOf(value[step], rest, `${fieldPath}.${step}`);
  const name = step.slice(0, -"[]".length);
  return items(value[name]).flatMap((item, index) => pathsOf(item, rest, `${fieldPath}.${name}[${index}]`));
}

const isEmpty = (value: unknown): boolean =>
  value === undefined || value === null || value === false || (Array.isArray(value) && value.length === 0);
