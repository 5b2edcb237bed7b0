/** Validates `allOf`, `anyOf`, `oneOf` and `not` of a schema, with the messages of Kubernetes. */
import { items } from "../defaulting.ts";
import { isObject, type JsonObject } from "../json.ts";
import { type FieldError, invalid } from "./field-error.ts";

/** `errorsOf` returns the errors of the value according to one part of its schema. */
export function junctorErrors(
  path: string,
  { allOf, anyOf, oneOf, not }: JsonObject,
  errorsOf: (part: JsonObject) => readonly FieldError[],
): FieldError[] {
  const mustError = (why: string) => [invalid("<nil>", "", `${JSON.stringify(path)} must ${why}`)];
  const isValid = (part: JsonObject) => errorsOf(part).length === 0;
  const allOfErrors = items(allOf).flatMap(errorsOf);
  const alternatives = items(oneOf);
  const validCount = alternatives.filter(isValid).length;
  const found = validCount === 0 ? "Found none valid" : `Found ${validCount} valid alternatives`;
  return [
    ...(allOfErrors.length > 0 ? [...mustError("validate all the schemas (allOf)"), ...allOfErrors] : []),
    ...(items(anyOf).length === 0 || items(anyOf).some(isValid)
      ? []
      : mustError("validate at least one schema (anyOf)")),
    ...(alternatives.length === 0 || validCount === 1
      ? []
      : mustError(`validate one and only one schema (oneOf). ${found}`)),
    ...(isObject(not) && isValid(not) ? mustError("not validate the schema (not)") : []),
  ];
}
