/** What kube-apiserver 1.34 answers to configurations for server-side apply that do not fit their kind. */
import { expect, it } from "vitest";
import { openModels } from "../../src/apiserver/discovery/models.ts";
import { schemasOfModels } from "../../src/machinery/fields/models.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { descriptor, fixedClock, plan } from "./support.ts";

const container = (extra: ApiObject): ApiObject => ({ containers: [{ name: "a", image: "a", ...extra }] });

const cases: readonly (readonly [what: string, spec: unknown, answer: string])[] = [
  [
    "unknown fields",
    { ...container({ ports: [{ containerPort: 80, x: 1 }] }), hostnetwork: true },
    `errors:
  .spec.containers[name="a"].ports[containerPort=80,protocol="TCP"].x: field not declared in schema
  .spec.hostnetwork: field not declared in schema`,
  ],
  ["a list item with a type error", container({ args: [1] }), "expected string, got &value.valueUnstructured{Value:1}"],
  ["text as a boolean", { hostNetwork: "yes" }, ".spec.hostNetwork: expected boolean, got &{yes}"],
  [
    "text as a number",
    { terminationGracePeriodSeconds: "5" },
    ".spec.terminationGracePeriodSeconds: expected numeric (int or float), got string",
  ],
  ["a map as a list", { containers: { name: "a" } }, ".spec.containers: expected list, got &{map[name:a]}"],
  ["a list as a map", [1], ".spec: expected map, got &{[1]}"],
  [
    "a list as a quantity",
    container({ resources: { limits: { memory: [1] } } }),
    '.spec.containers[name="a"].resources.limits.memory: expected any scalar, got &{[1]}',
  ],
  [
    "two items of one name",
    { containers: [{ name: "a" }, { name: "a" }] },
    '.spec.containers: duplicate entries for key [name="a"]',
  ],
];

it.each(cases)("server-side apply refuses %s", async (_, spec, answer) => {
  const registry = await openRegistry({ plan, clock: fixedClock(), schemas: schemasOfModels(openModels()) });
  const config = { apiVersion: "v1", kind: "Pod", metadata: { name: "x" }, spec };
  const options = { fieldManager: "alice", fieldValidation: "Ignore" } as const;
  const refusal = await registry.patch(descriptor(registry, "pods"), "default", "x", "apply", config, options).then(
    () => undefined,
    (error) => error.toStatus(),
  );
  expect(refusal).toMatchObject({ code: 500, reason: "" });
  expect(refusal.message).toContain("failed to create typed patch object (default/x; /v1, Kind=Pod): ");
  expect(refusal.message).toContain(answer);
});

it("server-side apply refuses a list item without its merge key, and names the missing field", async () => {
  const registry = await openRegistry({ plan, clock: fixedClock(), schemas: schemasOfModels(openModels()) });
  const config = { apiVersion: "v1", kind: "Pod", metadata: { name: "x" }, spec: { containers: [{ image: "a" }] } };
  await expect(
    registry.patch(descriptor(registry, "pods"), "default", "x", "apply", config, { fieldManager: "alice" }),
  ).rejects.toThrow('Pod "x" is invalid: spec.containers[0].name: Required value');
});

it.each([
  ["storage.k8s.io", "CSIDriver", "spec", "serviceAccountTokenInSecrets"],
  ["apiextensions.k8s.io", "CustomResourceDefinition", "status", "observedGeneration"],
  ["", "Pod", "status", "allocatedResources"],
])("as in Kubernetes 1.36, the schema of %s/%s has the field %s.%s", (group, kind, part, name) => {
  const schema = schemasOfModels(openModels()).schemaOf({ group, version: "v1", kind });
  const fields = schema?.type === "struct" ? schema.field(part) : undefined;
  expect(fields?.type === "struct" && fields.field(name)).toBeTruthy();
});
