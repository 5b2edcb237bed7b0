import { expect, it } from "vitest";
import { invalid } from "../../src/machinery/validation/field-error.ts";
import { ratchetedErrors } from "../../src/machinery/write/ratcheting.ts";

it("an update may keep an object's existing validation errors, but not add new ones", () => {
  const validate = (object) =>
    Object.entries(object).flatMap(([field, value]) => (value === "good" ? [] : [invalid(field, value, "is bad")]));
  const fields = (object, old) => ratchetedErrors(validate, object, () => old).map(({ field }) => field);
  expect(fields({ a: "old", b: "good" }, undefined)).toEqual(["a"]);
  expect(fields({ a: "old", b: "good" }, { a: "old" })).toEqual([]);
  expect(fields({ a: "old", b: "worse" }, { a: "old" })).toEqual(["b"]);
  expect(fields({ a: "other" }, { a: "old" })).toEqual(["a"]);
});
