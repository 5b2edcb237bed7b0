import { expect, it } from "vitest";
import { systemClock } from "../../src/machinery/clock.ts";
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

it.each([
  [{ type: "number", multipleOf: 0.1 }, 0.3, true],
  [{ type: "number", multipleOf: 0.01 }, 4.35, true],
  [{ type: "number", multipleOf: 0.1 }, 0.35, false],
  [{ type: "integer", multipleOf: 2 }, 2 ** 52 + 1, false],
  [{ type: "string", format: "ipv4" }, "1.2.3.4", true],
  [{ type: "string", format: "ipv4" }, "1.2.3.4.", false],
])("the schema %j accepts %j: %s", (schema, value, isValid) => {
  expect(violations({ value }, { type: "object", properties: { value: schema } })).toHaveLength(isValid ? 0 : 1);
});

it("a timer of 30 days does not fire before a later one of 1 ms", async () => {
  let hasFired = false;
  const cancel = systemClock.after(30 * 86_400_000, () => {
    hasFired = true;
  });
  await new Promise<void>((resolve) => systemClock.after(1, resolve));
  cancel();
  expect(hasFired).toBe(false);
});
