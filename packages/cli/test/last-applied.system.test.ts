import { expect, it } from "vitest";
import { withLastApplied } from "../src/apply.ts";

const name = "kubectl.kubernetes.io/last-applied-configuration";
const object = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a", annotations: { own: "1" } }, data: {} };

it("notes on an object what was applied, as kubectl does", () => {
  const { annotations } = withLastApplied(object).metadata;
  expect(annotations?.own).toBe("1");
  expect(JSON.parse(annotations?.[name] ?? "")).toEqual(object);
});

it("leaves out what is too long for an annotation", () => {
  const long = { ...object, data: { text: "x".repeat(300_000) } };
  expect(withLastApplied(long)).toBe(long);
});
