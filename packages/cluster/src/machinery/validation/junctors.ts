/** Validates `allOf`, `anyOf`, `oneOf` and `not` of a schema, with the messages of Kubernetes. */
import { items } from "../defaulting.ts";
import { isObject, type JsonObject } from "../json.ts";
import { type FieldError, invalid } from "./field-error.ts";

/** `judge` returns the errors of the value according to one part of its schema. */
export function junctorErrors(
  path: string,
  { allOf, anyOf, oneOf, not }: JsonObject,
  judge: (part: JsonObject) => readonly FieldError[],
): FieldError[] {
  const refuse = (why: string) => [invalid("<nil>", "", `${JSON.stringify(path)} must ${why}`)];
  const holds = (part: JsonObject) => judge(part).length === 0;
  const wrong = items(allOf).flatMap(judge);
  const alternatives = items(oneOf);
  const held = alternatives.filter(holds).length;
  const found = held === 0 ? "Found none valid" : `Found ${held} valid alternatives`;
  return [
    ...(wrong.length > 0 ? [...refuse("validate all the schemas (allOf)"), ...wrong] : []),
    ...(items(anyOf).length === 0 || items(anyOf).some(holds) ? [] : refuse("validate at least one schema (anyOf)")),
    ...(alternatives.length === 0 || held === 1 ? [] : refuse(`validate one and only one schema (oneOf). ${found}`)),
    ...(isObject(not) && holds(not) ? refuse("not validate the schema (not)") : []),
  ];
}
