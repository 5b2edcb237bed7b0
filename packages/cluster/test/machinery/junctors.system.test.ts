import { expect, it } from "vitest";
import type { JsonObject } from "../../src/machinery/json.ts";
import { violations } from "../../src/machinery/validation/structural.ts";

const errorsOf = (spec: unknown, schema: JsonObject, old?: unknown) =>
  violations(
    { spec },
    { type: "object", properties: { spec: schema } },
    old === undefined ? undefined : { spec: old },
  ).map(({ field, body }) => `${field}: ${body}`);
const one = { oneOf: [{ required: ["a"] }, { required: ["b"] }] };
const kinds = { oneOf: [{ properties: { t: { enum: ["x"] } } }, { properties: { t: { enum: ["y"] } } }] };

it.each<[string, unknown, JsonObject, string[]]>([
  ["oneOf accepts exactly one match", { a: 1 }, one, []],
  [
    "oneOf refuses a value that matches no schema",
    {},
    one,
    ['<nil>: Invalid value: "": "spec" must validate one and only one schema (oneOf). Found none valid'],
  ],
  [
    "oneOf refuses a value that matches two schemas",
    { a: 1, b: 1 },
    one,
    ['<nil>: Invalid value: "": "spec" must validate one and only one schema (oneOf). Found 2 valid alternatives'],
  ],
  ["anyOf accepts one match", "ab", { anyOf: [{ pattern: "^a" }, { pattern: "^b" }] }, []],
  [
    "anyOf refuses a value that matches no schema",
    "c",
    { anyOf: [{ pattern: "^a" }, { pattern: "^b" }] },
    ['<nil>: Invalid value: "": "spec" must validate at least one schema (anyOf)'],
  ],
  ["a number or text", 5, { "x-kubernetes-int-or-string": true, anyOf: [{ type: "integer" }, { type: "string" }] }, []],
  [
    "allOf refuses a value that fails one schema",
    "ab",
    { allOf: [{ pattern: "^a" }, { maxLength: 1 }] },
    [
      '<nil>: Invalid value: "": "spec" must validate all the schemas (allOf)',
      "spec: Too long: may not be more than 1 bytes",
    ],
  ],
  [
    "`not` refuses a value that matches its schema",
    "ab",
    { not: { pattern: "b" } },
    ['<nil>: Invalid value: "": "spec" must not validate the schema (not)'],
  ],
])("allOf, anyOf, oneOf and not: %s", (_what, spec, schema, errors) => {
  expect(errorsOf(spec, schema)).toEqual(errors);
});

it("oneOf is also checked against fields that an update leaves unchanged", () => {
  expect(errorsOf({ t: "x", n: 2 }, kinds, { t: "x", n: 1 })).toEqual([]);
  expect(errorsOf({ t: "z", n: 2 }, kinds, { t: "z", n: 1 })).toHaveLength(1);
});

it("an object that exhausts the validation budget inside anyOf is refused", () => {
  const numbers = Array.from({ length: 30_000 }, (_, i) => i);
  const slow = { items: { enum: numbers } };
  expect(errorsOf(numbers, { anyOf: [slow, { type: "array" }] })).toEqual([
    "<nil>: Forbidden: the object is too large to be compared with its schema",
  ]);
});
