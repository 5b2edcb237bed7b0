import { describe, expect, it } from "vitest";
import { openModels } from "../../src/apiserver/discovery/models.ts";
import type { RequestOptions } from "../../src/machinery/api-registry.ts";
import { findProblems } from "../../src/machinery/fields/check.ts";
import { schemasOfModels } from "../../src/machinery/fields/models.ts";
import { schemaOfOpenApi } from "../../src/machinery/fields/openapi.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { descriptor, fixedClock, plan } from "./support.ts";

const schemas = schemasOfModels(openModels());
const open = () => openRegistry({ plan, clock: fixedClock(), schemas });

async function post(
  spec: ApiObject,
  fieldValidation: NonNullable<RequestOptions["fieldValidation"]>,
  more: ApiObject = {},
) {
  const registry = await open();
  const body = { metadata: { name: "x" }, spec, ...more };
  return registry.post(descriptor(registry, "deployments.apps"), "default", body, { fieldValidation });
}

const spec = (container: ApiObject = {}, more: ApiObject = {}): ApiObject => ({
  selector: { matchLabels: { app: "x" } },
  template: { metadata: { labels: { app: "x" } }, spec: { containers: [{ name: "a", image: "a", ...container }] } },
  ...more,
});

describe("field validation", () => {
  it("refuses unknown fields when strict", async () => {
    await expect(post(spec({ imagge: "b" }, { replica: 2 }), "Strict")).rejects.toMatchObject({
      code: 400,
      message:
        'Deployment in version "v1" cannot be handled as a Deployment: strict decoding error: unknown field "spec.template.spec.containers[0].imagge", unknown field "spec.replica"',
    });
  });

  it("refuses unknown fields without a value, too, as in `replica:`", async () => {
    await expect(post(spec({}, { replica: null }), "Strict")).rejects.toThrow('unknown field "spec.replica"');
    expect((await post(spec({}, { replicas: null }), "Strict")).object.spec?.replicas).toBe(1);
  });

  it("reports duplicate and unknown fields in one response", async () => {
    const registry = await open();
    const body = { metadata: { name: "x" }, spec: spec({ imagge: "b" }, { paused: true }) };
    const deployments = descriptor(registry, "deployments.apps");
    const duplicates = ["spec.template.spec.containers[0].imagge", "spec.paused"];
    const posting = registry.post(deployments, "default", body, { fieldValidation: "Strict", duplicates });
    await expect(posting).rejects.toThrow(
      'strict decoding error: unknown field "spec.template.spec.containers[0].imagge", duplicate field "spec.paused"',
    );
  });

  it("drops unknown fields, with a warning under Warn and without one under Ignore", async () => {
    const warned = await post(spec({}, { replica: 2 }), "Warn");
    expect(warned.warnings).toEqual(['unknown field "spec.replica"']);
    expect(warned.object.spec).not.toHaveProperty("replica");
    expect((await post(spec({}, { replica: 2 }), "Ignore")).warnings).toEqual([]);
  });

  it.each([
    [
      spec({}, { replicas: "two" }),
      "json: cannot unmarshal string into Go struct field DeploymentSpec.spec.replicas of type int32",
    ],
    [
      spec({ env: [{ name: "A", value: 1 }] }),
      "json: cannot unmarshal number into Go struct field EnvVar.spec.template.spec.containers.env.value of type string",
    ],
    [
      spec({ command: "run" }),
      "json: cannot unmarshal string into Go struct field Container.spec.template.spec.containers.command of type []string",
    ],
  ])("refuses a value of a wrong type", async (wrong, message) => {
    await expect(post(wrong, "Ignore")).rejects.toMatchObject({
      code: 400,
      message: `Deployment in version "v1" cannot be handled as a Deployment: ${message}`,
    });
  });

  it.each([
    ["strategic", { spec: { replica: 2 } }, "map[spec:map[replica:2]]"],
    ["merge", { spec: { replica: 2 } }, '{\\"apiVersion\\":\\"apps/v1\\"'],
  ] as const)("quotes a refused %s patch in its error", async (type, patch, quote) => {
    const registry = await open();
    const deployments = descriptor(registry, "deployments.apps");
    await registry.post(deployments, "default", { metadata: { name: "x" }, spec: spec() }, {});
    const patching = registry.patch(deployments, "default", "x", type, patch, { fieldValidation: "Strict" });
    await expect(patching).rejects.toMatchObject({
      code: 422,
      message: expect.stringContaining(`patch: Invalid value: "${quote}`),
    });
    await expect(patching).rejects.toThrow('strict decoding error: unknown field "spec.replica"');
  });

  it("accepts numbers as quantities", async () => {
    const { object } = await post(spec({ resources: { limits: { cpu: 1.5 } } }), "Strict");
    expect(object.spec.template.spec.containers[0].resources.limits).toEqual({ cpu: "1500m" });
  });

  it("finds unknown fields in the metadata of custom resources and of embedded objects", () => {
    const inner = { "x-kubernetes-embedded-resource": true, "x-kubernetes-preserve-unknown-fields": true };
    const schema = schemaOfOpenApi({ type: "object", properties: { part: { type: "object", ...inner } } });
    const object = { metadata: { name: "a", nme: "b" }, part: { spec: {}, metadata: { labels: {}, x: 1 } }, other: 1 };
    expect(findProblems(object, schema).map(({ message }) => message)).toEqual([
      'unknown field "metadata.nme"',
      'unknown field "part.metadata.x"',
      'unknown field "other"',
    ]);
  });

  // Leave out this project's own kinds, such as faults, which validate their fields themselves.
  it("has a schema for every built-in kind", async () => {
    const registry = await open();
    const kinds = registry.descriptors().filter(({ group }) => !group.endsWith("coracle.dev"));
    const unknown = kinds.filter((resource) => schemas.schemaOf(resource)?.type !== "struct");
    expect(unknown).toEqual([]);
  });
});
