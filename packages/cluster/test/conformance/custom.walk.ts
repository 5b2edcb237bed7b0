/** Custom resources: definitions, defaults, schemas in OpenAPI, field validation. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { useHooks } from "./hook-server.ts";
import { update, walkStatus } from "./lifecycle.ts";
import { call, gone, must, namespace, unique, useServer, waitFor, watch } from "./server.ts";

useServer();
const client = useHooks();

const root = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const anything = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

interface Made {
  readonly name: string;
  readonly group: string;
  readonly kind: string;
  readonly plural: string;
  /** The path of its objects in a namespace. */
  at(namespace: string, version?: string): string;
}

async function define(
  versions: Readonly<Record<string, ApiObject>> = { v1: anything },
  more: ApiObject = {},
): Promise<Made> {
  const plural = unique("walks").replace(/-/g, "");
  const { group = "walk.example.com", labels, ...spec } = more;
  const kind = `Walk${plural}`;
  const name = `${plural}.${group}`;
  await must("POST", root, {
    metadata: { name, ...(labels && { labels }) },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural, singular: plural.slice(0, -1), kind, listKind: `${kind}List` },
      versions: Object.entries(versions).map(([version, schema], index) => ({
        name: version,
        served: true,
        storage: index === 0,
        schema: { openAPIV3Schema: schema },
        subresources: { status: {} },
      })),
      ...spec,
    },
  });
  const isEstablished = ({ status }: ApiObject) =>
    status?.conditions?.some(({ type, status: is }: ApiObject) => type === "Established" && is === "True");
  await waitFor(`${root}/${name}`, isEstablished);
  const at = (space: string, version = Object.keys(versions)[0]) =>
    `/apis/${group}/${version}/namespaces/${space}/${plural}`;
  return { name, group, kind, plural, at };
}

const objectOf = ({ group, kind }: Made, name: string, fields: ApiObject = {}, version = "v1") => ({
  apiVersion: `${group}/${version}`,
  kind,
  metadata: { name },
  ...fields,
});

describe("definitions", () => {
  it("Custom Resource Definition, create", async () => {
    const { name } = await define();
    await must("DELETE", `${root}/${name}`);
    await gone(`${root}/${name}`);
  });
  it("Custom Resource Definition, list", async () => {
    const labels = { walk: unique("l") };
    await Promise.all(Array.from({ length: 5 }, () => define(undefined, { labels })));
    const query = `?labelSelector=walk%3D${labels.walk}`;
    expect((await must("GET", `${root}${query}`)).items).toHaveLength(5);
    await must("DELETE", `${root}${query}`);
    await waitFor(`${root}${query}`, ({ items }) => items.length === 0);
  });
  it("Custom Resource Definition, status sub-resource", async () => {
    const { name } = await define();
    await update(
      `${root}/${name}`,
      ({ status }) => status.conditions.push({ type: "StatusUpdate", status: "True", reason: "E2E", message: "set" }),
      "/status",
    );
    const condition = { type: "StatusPatched", status: "True", reason: "E2E", message: "set" };
    const patched = await must("PATCH", `${root}/${name}/status`, { status: { conditions: [condition] } });
    expect(patched.status.conditions).toContainEqual(expect.objectContaining(condition));
  });
  it("Custom Resource Definition, discovery", async () => {
    const { resources } = await must("GET", "/apis/apiextensions.k8s.io/v1");
    expect(resources.map(({ name }: ApiObject) => name)).toContain("customresourcedefinitions");
  });
  it("Custom Resource Definition, watch", async () => {
    const following = await watch(root);
    const { name } = await define();
    const isIt = ({ metadata }: ApiObject) => metadata?.name === name;
    await following.next("ADDED", isIt);
    await must("PATCH", `${root}/${name}`, { metadata: { annotations: { a: "b" } } });
    await following.next("MODIFIED", isIt);
    await must("DELETE", `${root}/${name}`);
    await following.next("DELETED", isIt);
    following.stop();
  });
  it("Aggregated Discovery Interface CRDs", async () => {
    const { group, plural } = await define();
    const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
    const isListed = ({ items }: ApiObject) =>
      items
        .find(({ metadata }: ApiObject) => metadata?.name === group)
        ?.versions.some(({ resources }: ApiObject) => resources.some(({ resource }: ApiObject) => resource === plural));
    await eventually(() => must("GET", "/apis", undefined, { headers: { accept } }), isListed);
  });
  it("Custom Resource Definition, defaulting", async () => {
    const property = (defaults: ApiObject) => ({
      type: "object",
      properties: { a: { type: "string" }, b: { type: "string" }, ...defaults },
    });
    const made = await define({ v1: property({}) });
    const path = made.at(await namespace());
    await must("POST", path, objectOf(made, "x"));
    const schemaTo = (schema: ApiObject) =>
      update(`${root}/${made.name}`, ({ spec }) => {
        spec.versions[0].schema.openAPIV3Schema = schema;
      });
    await schemaTo(property({ a: { type: "string", default: "A" } }));
    await waitFor(`${path}/x`, ({ a }) => a === "A");
    expect((await must("POST", path, objectOf(made, "y"))).a).toBe("A");
    await schemaTo(property({ b: { type: "string", default: "B" } }));
    const y = await waitFor(`${path}/y`, ({ b }) => b === "B");
    expect(y.a).toBe("A");
  });
});

describe("OpenAPI", () => {
  const schema = {
    type: "object",
    description: "Foo CRD for Testing",
    properties: {
      spec: { type: "object", description: "Specification of Foo", properties: { bars: { type: "integer" } } },
    },
  };
  /** The published schema of a version; undefined if there is none. */
  const published = async ({ group, kind }: Made, version: string): Promise<ApiObject | undefined> => {
    const { status, body } = await call("GET", `/openapi/v3/apis/${group}/${version}`);
    const schemas: ApiObject[] = status === 200 ? Object.values(body.components.schemas) : [];
    return schemas.find((each) =>
      each["x-kubernetes-group-version-kind"]?.some((it: ApiObject) => it.kind === kind && it.version === version),
    );
  };
  const isPublished = (made: Made, version = "v1") =>
    eventually(
      () => published(made, version),
      (found) => found !== undefined,
    );

  it("Custom Resource OpenAPI Publish, with validation schema", async () => {
    const found = await isPublished(await define({ v1: schema }));
    expect(found?.properties.spec).toMatchObject({ description: "Specification of Foo" });
  });
  it("Custom Resource OpenAPI Publish, varying groups", async () => {
    const group = `${unique("g")}.example.com`;
    for (const made of [await define({ v1: schema }), await define({ v1: schema }, { group })]) await isPublished(made);
  });
  it("Custom Resource OpenAPI Publish, varying versions", async () => {
    const made = await define({ v2: schema, v3: schema });
    await isPublished(made, "v2");
    await isPublished(made, "v3");
  });
  it("Custom Resource OpenAPI Publish, varying kinds", async () => {
    for (const made of [await define({ v1: schema }), await define({ v1: schema })]) await isPublished(made);
  });
  it("Custom Resource OpenAPI Publish, version rename", async () => {
    const made = await define({ v2: schema, v3: schema });
    await update(`${root}/${made.name}`, ({ spec }) => {
      spec.versions[1].name = "v4";
    });
    await isPublished(made, "v4");
    await eventually(
      () => published(made, "v3"),
      (found) => found === undefined,
    );
    await isPublished(made, "v2");
  });
  it("Custom Resource OpenAPI Publish, stop serving version", async () => {
    const made = await define({ v5: schema, v6: schema });
    await update(`${root}/${made.name}`, ({ spec }) => {
      spec.versions[1].served = false;
    });
    await eventually(
      () => published(made, "v6"),
      (found) => found === undefined,
    );
    await isPublished(made, "v5");
  });
  it("Custom Resource OpenAPI Publish, with x-kubernetes-preserve-unknown-fields at root", async () => {
    const made = await define();
    const found = await isPublished(made);
    expect(found?.["x-kubernetes-preserve-unknown-fields"]).toBe(true);
    await must("POST", `${made.at(await namespace())}?fieldValidation=Strict`, objectOf(made, "x", { any: { a: 1 } }));
  });
});

describe("field validation", () => {
  const known = { type: "object", properties: { spec: { type: "object", properties: { foo: { type: "string" } } } } };
  const strict = "?fieldValidation=Strict&fieldManager=walk&force=true";
  const apply = { headers: { "content-type": "application/apply-patch+yaml" } };
  it("Server side field validation, unknown fields CR no validation schema", async () => {
    const made = await define();
    const path = `${made.at(await namespace())}/x${strict}`;
    await must("PATCH", path, objectOf(made, "x", { spec: { foo: "foo1" } }), apply);
  });
  it("Server side field validation, valid CR with validation schema", async () => {
    const made = await define({ v1: known });
    const path = `${made.at(await namespace())}/x${strict}`;
    await must("PATCH", path, objectOf(made, "x", { spec: { foo: "foo1" } }), apply);
  });
  it("Server side field validation, unknown fields CR fails validation", async () => {
    const made = await define({ v1: known });
    const path = `${made.at(await namespace())}/x${strict}`;
    const { status, body } = await call("PATCH", path, objectOf(made, "x", { spec: { unknown: "uk1" } }), apply);
    expect([status, body.message]).toEqual([expect.any(Number), expect.stringContaining("unknown")]);
    expect(status).toBeGreaterThanOrEqual(400);
  });
  it("Server side field validation, CR duplicates", async () => {
    const made = await define();
    const path = `${made.at(await namespace())}${strict}`;
    const text = JSON.stringify(objectOf(made, "x", { spec: { foo: "1" } })).replace(
      '"foo":"1"',
      '"foo":"1","foo":"2"',
    );
    const { status, body } = await call("POST", path, text, { headers: { "content-type": "application/json" } });
    expect([status, body.message]).toEqual([400, expect.stringContaining('duplicate field "spec.foo"')]);
  });
  it("Server side field validation, unknown metadata", async () => {
    const embedded = {
      type: "object",
      "x-kubernetes-embedded-resource": true,
      "x-kubernetes-preserve-unknown-fields": true,
    };
    const made = await define({ v1: { type: "object", properties: { template: embedded } } });
    const path = `${made.at(await namespace())}${strict}`;
    const inner = { apiVersion: "foo/v1", kind: "Sub", metadata: { name: "sub", unknownSub: "x" } };
    const object = objectOf(made, "x", { template: inner });
    const { status, body } = await call("POST", path, {
      ...object,
      metadata: { ...object.metadata, unknownMeta: "y" },
    });
    expect([status, body.message]).toEqual([400, expect.stringContaining('unknown field "metadata.unknownMeta"')]);
    expect(body.message).toContain('unknown field "template.metadata.unknownSub"');
  });
  it("status of custom resources", async () => {
    const made = await define();
    const path = made.at(await namespace());
    await must("POST", path, objectOf(made, "x", { spec: {} }));
    await walkStatus(`${path}/x`, { phase: "Ready" });
  });
});

describe("versions", () => {
  const text = { type: "string" };
  const schemas = {
    v1: { type: "object", properties: { hostPort: text } },
    v2: { type: "object", properties: { host: text, port: text } },
  };
  const converting = async (selectableFields?: readonly ApiObject[]) => {
    const webhook = { clientConfig: client("/convert"), conversionReviewVersions: ["v1"] };
    const made = await define(schemas, { conversion: { strategy: "Webhook", webhook } });
    if (selectableFields)
      await update(`${root}/${made.name}`, ({ spec }) => Object.assign(spec.versions[1], { selectableFields }));
    return made;
  };

  it("Custom Resource Definition Conversion Webhook, conversion custom resource", async () => {
    const [made, space] = [await converting(), await namespace()];
    await must("POST", made.at(space), objectOf(made, "one", { hostPort: "localhost:8080" }));
    const read = await must("GET", `${made.at(space, "v2")}/one`);
    expect(read).toMatchObject({ apiVersion: `${made.group}/v2`, host: "localhost", port: "8080" });
    expect(read.hostPort).toBeUndefined();
    expect((await must("PATCH", `${made.at(space, "v2")}/one`, { port: "80" })).host).toBe("localhost");
    expect((await must("GET", `${made.at(space)}/one`)).hostPort).toBe("localhost:80");
  });
  it("Custom Resource Definition Conversion Webhook, convert mixed version list", async () => {
    const [made, space] = [await converting(), await namespace()];
    await must("POST", made.at(space), objectOf(made, "one", { hostPort: "localhost:8080" }));
    await update(`${root}/${made.name}`, ({ spec }) => {
      for (const version of spec.versions) version.storage = version.name === "v2";
    });
    await must("POST", made.at(space, "v2"), objectOf(made, "two", { host: "example.com", port: "80" }, "v2"));
    for (const [version, seen] of Object.entries({
      v1: "localhost:8080,example.com:80",
      v2: "localhost:8080,example.com:80",
    })) {
      const { items } = await must("GET", made.at(space, version));
      const places = items.map(({ hostPort, host, port }: ApiObject) => hostPort ?? `${host}:${port}`);
      expect(places.join()).toBe(seen);
      expect(new Set(items.map(({ apiVersion }: ApiObject) => apiVersion))).toEqual(
        new Set([`${made.group}/${version}`]),
      );
    }
  });
  it("custom-resource-definition-field-selectors-list-watch-register-informers", async () => {
    const [made, space] = [await converting([{ jsonPath: ".host" }]), await namespace()];
    const path = made.at(space, "v2");
    const query = "fieldSelector=host%3Dwanted";
    await eventually(
      () => call("GET", `${path}?${query}`),
      ({ status }) => status === 200,
    );
    const following = await watch(path, query);
    await must("POST", made.at(space), objectOf(made, "other", { hostPort: "other:1" }));
    await must("POST", made.at(space), objectOf(made, "wanted", { hostPort: "wanted:1" }));
    expect((await following.next("ADDED")).metadata?.name).toBe("wanted");
    expect((await must("GET", `${path}?${query}`)).items).toHaveLength(1);
    await must("PATCH", `${made.at(space)}/wanted`, { hostPort: "gone:1" });
    await following.next("DELETED");
    expect((await must("GET", `${path}?${query}`)).items).toEqual([]);
    following.stop();
  });
  it("Admission webhook, mutate custom resource with different stored version", async () => {
    const [made, space] = [await define({ v1: anything, v2: anything }), await namespace()];
    await must("POST", made.at(space), objectOf(made, "one", { data: { a: "1" } }));
    await update(`${root}/${made.name}`, ({ spec }) => {
      for (const version of spec.versions) version.storage = version.name === "v2";
    });
    const patched = await must("PATCH", `${made.at(space, "v2")}/one`, { data: { b: "2" } });
    expect(patched).toMatchObject({ apiVersion: `${made.group}/v2`, data: { a: "1", b: "2" } });
    expect((await must("GET", `${made.at(space)}/one`)).apiVersion).toBe(`${made.group}/v1`);
  });
});
