import { expect, it } from "vitest";
import { violations } from "../../src/machinery/validation/structural.ts";

it.each([
  [{ minimum: 0 }, 0, []],
  [{ minimum: 0, exclusiveMinimum: true }, 1, []],
  [{ minimum: 0, exclusiveMinimum: true }, 0, ["Invalid value: 0: size in body should be greater than 0"]],
  [{ maximum: 9, exclusiveMaximum: false }, 9, []],
  [{ maximum: 9, exclusiveMaximum: true }, 8, []],
  [{ maximum: 9, exclusiveMaximum: true }, 9, ["Invalid value: 9: size in body should be less than 9"]],
])("the bounds %j of a custom resource's schema accept or refuse %d as in Kubernetes", (bounds, size, errors) => {
  const schema = { type: "object", properties: { size: { type: "integer", ...bounds } } };
  expect(violations({ size }, schema).map(({ body }) => body)).toEqual(errors);
});
