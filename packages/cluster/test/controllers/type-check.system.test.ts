/** The warnings about a policy's expressions. */
import { expect, it } from "vitest";
import { undefinedFields } from "../../src/machinery/cel/undefined-fields.ts";
import type { FieldSchema } from "../../src/machinery/fields/schema.ts";

const text: FieldSchema = { type: "string", goType: "string" };
const struct = (fields: Record<string, FieldSchema>): FieldSchema => ({
  type: "struct",
  goType: "T",
  field: (name) => fields[name],
});
const object = struct({
  spec: struct({
    replicas: { type: "integer", goType: "int32" },
    parts: { type: "array", goType: "[]T", items: struct({ name: text }) },
  }),
  data: { type: "map", goType: "map", values: text },
});

it.each([
  ["object.spec.replicas > 1 && object.data.whatever == 'x'", []],
  ["object.spec.parts.all(part, part.name != '')", []],
  ["params.anything.at.all", []],
  [
    "object.spec.replicsa > 1",
    ["ERROR: <input>:1:12: undefined field 'replicsa'\n | object.spec.replicsa > 1\n | ...........^"],
  ],
  ["object.spec.parts.exists(part, part.nam == 'x')", [expect.stringContaining("undefined field 'nam'")]],
])("finds the undefined fields in the CEL expression %s", (expression, expected) => {
  expect(undefinedFields(expression, { object })).toEqual(expected);
});
