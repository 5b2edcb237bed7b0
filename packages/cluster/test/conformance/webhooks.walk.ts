/** Admission: webhooks and policies. */
import { once } from "node:events";
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { useHooks } from "./hook-server.ts";
import { update } from "./lifecycle.ts";
import { podSpec, workload } from "./objects.ts";
import { call, must, namespace, open, unique, useServer, waitFor } from "./server.ts";

useServer();
const client = useHooks();

const root = "/apis/admissionregistration.k8s.io/v1";
const rule = (resource: string, operations = ["CREATE"], apiGroup = "") => ({
  apiGroups: [apiGroup],
  apiVersions: ["v1"],
  operations,
  resources: [resource],
});

/** Registers webhooks that are only asked about one namespace. */
async function register(
  kind: "mutating" | "validating",
  space: string,
  hooks: readonly ApiObject[],
  labels: Record<string, string> = {},
): Promise<string> {
  const path = `${root}/${kind}webhookconfigurations`;
  const name = unique("hooks");
  await must("POST", path, {
    metadata: { name, labels },
    webhooks: hooks.map((hook, index) => ({
      name: `hook-${index}.walk.example.com`,
      sideEffects: "None",
      admissionReviewVersions: ["v1"],
      namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": space } },
      ...hook,
    })),
  });
  return `${path}/${name}`;
}

const mapWith = (data: ApiObject, name = unique("map")) => ({ metadata: { name }, data });
const maps = (space: string) => `/api/v1/namespaces/${space}/configmaps`;
const start = { "mutation-start": "yes" };
const changed = async (space: string) => (await must("POST", maps(space), mapWith(start))).data["mutation-stage-1"];

describe("mutating webhooks", () => {
  it("Admission webhook, ordered mutation", async () => {
    const space = await namespace();
    const hooks = ["/start", "/second"].map((path) => ({ rules: [rule("configmaps")], clientConfig: client(path) }));
    await register("mutating", space, hooks);
    const data = { ...start, "mutation-stage-1": "yes", "mutation-stage-2": "yes" };
    await eventually(
      () => must("POST", maps(space), mapWith(start)),
      (map) => JSON.stringify(map.data) === JSON.stringify(data),
    );
  });
  it("Admission webhook, mutation with defaulting", async () => {
    const space = await namespace();
    await register("mutating", space, [{ rules: [rule("pods")], clientConfig: client("/init-container") }]);
    const make = () =>
      must("POST", `/api/v1/namespaces/${space}/pods`, { metadata: { name: unique("p") }, spec: podSpec() });
    const { spec } = await eventually(make, (pod) => pod.spec.initContainers?.length === 1);
    expect(spec.initContainers[0].terminationMessagePolicy).toBe("File");
  });
  it("Admission webhook, update mutating webhook", async () => {
    const space = await namespace();
    const path = await register("mutating", space, [{ rules: [rule("configmaps")], clientConfig: client("/start") }]);
    await eventually(
      () => changed(space),
      (value) => value === "yes",
    );
    await update(path, ({ webhooks }) => {
      webhooks[0].rules[0].operations = ["UPDATE"];
    });
    await eventually(
      () => changed(space),
      (value) => value === undefined,
    );
    const patch = [{ op: "replace", path: "/webhooks/0/rules/0/operations", value: ["CREATE"] }];
    await must("PATCH", path, patch, { headers: { "content-type": "application/json-patch+json" } });
    await eventually(
      () => changed(space),
      (value) => value === "yes",
    );
  });
  it("Admission webhook, list mutating webhooks", async () => {
    const space = await namespace();
    const labels = { walk: unique("l") };
    for (let i = 0; i < 10; i++)
      await register("mutating", space, [{ rules: [rule("configmaps")], clientConfig: client("/start") }], labels);
    const query = `${root}/mutatingwebhookconfigurations?labelSelector=walk%3D${labels.walk}`;
    expect((await must("GET", query)).items).toHaveLength(10);
    await eventually(
      () => changed(space),
      (value) => value === "yes",
    );
    await must("DELETE", query);
    await eventually(
      () => changed(space),
      (value) => value === undefined,
    );
  });
  it("Mutating Admission webhook, create and update mutating webhook configuration with matchConditions", async () => {
    const matchConditions = [{ name: "expression-1", expression: "object.metadata.namespace == 'production'" }];
    const hook = { rules: [rule("configmaps")], clientConfig: client("/start"), matchConditions };
    const path = await register("mutating", "none", [hook]);
    expect((await must("GET", path)).webhooks[0].matchConditions).toEqual(matchConditions);
    const next = [...matchConditions, { name: "expression-2", expression: "object.metadata.namespace == 'staging'" }];
    await update(path, ({ webhooks }) => {
      webhooks[0].matchConditions = next;
    });
    expect((await must("GET", path)).webhooks[0].matchConditions).toEqual(next);
  });
  it("Mutating Admission webhook, mutating webhook excluding object with specific name", async () => {
    const space = await namespace();
    const matchConditions = [{ name: "skip-me", expression: "object.metadata.name != 'skip-me'" }];
    await register("mutating", space, [
      { rules: [rule("configmaps")], clientConfig: client("/start"), matchConditions },
    ]);
    await eventually(
      () => changed(space),
      (value) => value === "yes",
    );
    expect((await must("POST", maps(space), mapWith(start, "skip-me"))).data).toEqual(start);
  });
  it("Mutating Admission webhook, reject mutating webhook configurations with invalid matchConditions", async () => {
    await refusesBadCondition("mutating");
  });
});

async function refusesBadCondition(kind: "mutating" | "validating"): Promise<void> {
  const { status, body } = await call("POST", `${root}/${kind}webhookconfigurations`, {
    metadata: { name: unique("bad") },
    webhooks: [
      {
        name: "bad.walk.example.com",
        sideEffects: "None",
        admissionReviewVersions: ["v1"],
        clientConfig: client("/agree"),
        matchConditions: [{ name: "bad", expression: "... [] bad expression" }],
      },
    ],
  });
  expect([status, body.message]).toEqual([422, expect.stringContaining("compilation failed")]);
}

describe("validating webhooks", () => {
  const denied = async (path: string, body: ApiObject) => (await call("POST", path, body)).status;
  it("Admission webhook, deny create", async () => {
    const space = await namespace();
    const rules = [rule("configmaps", ["CREATE", "UPDATE"])];
    await register("validating", space, [{ rules, clientConfig: client("/deny-marked") }]);
    const wrong = { "webhook-e2e-test": "webhook-disallow" };
    await eventually(
      () => denied(maps(space), mapWith(wrong)),
      (status) => status === 403,
    );
    await must("POST", maps(space), mapWith({}, "good"));
    expect((await call("PATCH", `${maps(space)}/good`, { data: wrong })).status).toBe(403);
    const good = await must("GET", `${maps(space)}/good`);
    expect((await call("PUT", `${maps(space)}/good`, { ...good, data: wrong })).status).toBe(403);
    await must("POST", maps(await namespace()), mapWith(wrong));
  });
  it("Admission webhook, fail closed", async () => {
    const space = await namespace();
    const { url } = client("/agree");
    await register("validating", space, [
      { rules: [rule("configmaps")], clientConfig: { url }, failurePolicy: "Fail" },
    ]);
    await eventually(
      () => denied(maps(space), mapWith({})),
      (status) => status === 500,
    );
  });
  it("Admission webhook, honor timeout", async () => {
    const attempt = async (timeoutSeconds: number, failurePolicy: string) => {
      const space = await namespace();
      const hook = { rules: [rule("configmaps")], clientConfig: client("/slow"), timeoutSeconds, failurePolicy };
      const path = await register("validating", space, [hook]);
      const { status, body } = await call("POST", maps(space), mapWith({}));
      await must("DELETE", path);
      return [status, body.message];
    };
    expect(await attempt(1, "Fail")).toEqual([500, expect.stringMatching(/deadline|timeout/i)]);
    expect((await attempt(1, "Ignore"))[0]).toBe(201);
    expect((await attempt(10, "Fail"))[0]).toBe(201);
  });
  it("Admission webhook, deny attach", async () => {
    const space = await namespace();
    await register("validating", space, [{ rules: [rule("pods/attach", ["CONNECT"])], clientConfig: client("/deny") }]);
    const path = `/api/v1/namespaces/${space}/pods`;
    await must("POST", path, { metadata: { name: "p" }, spec: podSpec() });
    await waitFor(`${path}/p`, ({ status }) => status.phase === "Running");
    const headers = { connection: "Upgrade", upgrade: "SPDY/3.1", "x-stream-protocol-version": "v4.channel.k8s.io" };
    const response = await open("POST", `${path}/p/attach?container=main&stdout=true`, undefined, { headers });
    const [text] = await once(response.setEncoding("utf8"), "data");
    expect([response.statusCode, text]).toEqual([403, expect.stringContaining("denied by the walk")]);
  });
  it("Admission webhook, admission control not allowed on webhook configuration objects", async () => {
    const operations = ["CREATE", "UPDATE", "DELETE"];
    const rules = [{ apiGroups: ["admissionregistration.k8s.io"], apiVersions: ["*"], operations, resources: ["*"] }];
    const everywhere = { rules, namespaceSelector: {} };
    await register("validating", "", [{ ...everywhere, clientConfig: client("/deny") }]);
    await register("mutating", "", [{ ...everywhere, clientConfig: client("/label") }]);
    const path = await register("mutating", "none", [{ rules: [rule("x")], clientConfig: client("/agree") }], {
      a: "b",
    });
    expect((await must("GET", path)).metadata?.labels).toEqual({ a: "b" });
    await must("DELETE", path);
  });
  it("Admission webhook, update validating webhook", async () => {
    const space = await namespace();
    const path = await register("validating", space, [{ rules: [rule("configmaps")], clientConfig: client("/deny") }]);
    const status = () => denied(maps(space), mapWith({}));
    await eventually(status, (code) => code === 403);
    await update(path, ({ webhooks }) => {
      webhooks[0].rules[0].operations = ["UPDATE"];
    });
    await eventually(status, (code) => code === 201);
    const patch = [{ op: "replace", path: "/webhooks/0/rules/0/operations", value: ["CREATE"] }];
    await must("PATCH", path, patch, { headers: { "content-type": "application/json-patch+json" } });
    await eventually(status, (code) => code === 403);
  });
  it("Admission webhook, list validating webhooks", async () => {
    const space = await namespace();
    const labels = { walk: unique("l") };
    for (let i = 0; i < 10; i++)
      await register("validating", space, [{ rules: [rule("configmaps")], clientConfig: client("/deny") }], labels);
    const query = `${root}/validatingwebhookconfigurations?labelSelector=walk%3D${labels.walk}`;
    expect((await must("GET", query)).items).toHaveLength(10);
    await eventually(
      () => denied(maps(space), mapWith({})),
      (code) => code === 403,
    );
    await must("DELETE", query);
    await eventually(
      () => denied(maps(space), mapWith({})),
      (code) => code === 201,
    );
  });
  it("Validating Admission webhook, create and update validating webhook configuration with matchConditions", async () => {
    const matchConditions = [{ name: "expression-1", expression: "object.metadata.namespace == 'production'" }];
    const hook = { rules: [rule("configmaps")], clientConfig: client("/deny"), matchConditions };
    const path = await register("validating", "none", [hook]);
    await update(path, ({ webhooks }) => {
      webhooks[0].matchConditions[0].expression = "true";
    });
    expect((await must("GET", path)).webhooks[0].matchConditions[0].expression).toBe("true");
  });
  it("Validing Admission webhook, reject validating webhook configurations with invalid matchConditions", async () => {
    await refusesBadCondition("validating");
  });
});

describe("custom resources", () => {
  const crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
  const definition = (plural: string, schema: ApiObject, labels = {}) => ({
    metadata: { name: `${plural}.hooks.example.com`, labels },
    spec: {
      group: "hooks.example.com",
      scope: "Namespaced",
      names: { plural, singular: plural, kind: plural.toUpperCase() },
      versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: schema } }],
    },
  });
  const open_ = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const objects = (plural: string, space: string) => `/apis/hooks.example.com/v1/namespaces/${space}/${plural}`;
  const objectOf = (plural: string, data: ApiObject) => ({
    apiVersion: "hooks.example.com/v1",
    kind: plural.toUpperCase(),
    metadata: { name: unique("o") },
    data,
  });

  it("Admission webhook, deny custom resource create and delete", async () => {
    const [space, plural] = [await namespace(), unique("c").replace(/-/g, "")];
    await must("POST", crds, definition(plural, open_));
    const rules = [rule(plural, ["CREATE", "UPDATE", "DELETE"], "hooks.example.com")];
    const hook = await register("validating", space, [{ rules, clientConfig: client("/deny-marked") }]);
    const wrong = { "webhook-e2e-test": "webhook-disallow" };
    const path = objects(plural, space);
    await eventually(
      async () => (await call("POST", path, objectOf(plural, wrong))).status,
      (status) => status === 403,
    );
    const { metadata } = await must("POST", path, objectOf(plural, {}));
    expect((await call("PATCH", `${path}/${metadata?.name}`, { data: wrong })).status).toBe(403);
    await update(hook, ({ webhooks }) => {
      webhooks[0].clientConfig = client("/deny");
    });
    expect((await call("DELETE", `${path}/${metadata?.name}`)).status).toBe(403);
    await must("DELETE", hook);
  });
  it.each([
    [
      "Admission webhook, mutate custom resource",
      open_,
      { "mutation-start": "yes", "mutation-stage-1": "yes", "mutation-stage-2": "yes" },
    ],
    [
      "Admission webhook, mutate custom resource with pruning",
      {
        type: "object",
        properties: {
          data: {
            type: "object",
            properties: { "mutation-start": { type: "string" }, "mutation-stage-1": { type: "string" } },
          },
        },
      },
      { "mutation-start": "yes", "mutation-stage-1": "yes" },
    ],
  ])("%s", async (_, schema, data) => {
    const [space, plural] = [await namespace(), unique("m").replace(/-/g, "")];
    await must("POST", crds, definition(plural, schema));
    const rules = [rule(plural, ["CREATE"], "hooks.example.com")];
    const hooks = ["/start", "/second"].map((path) => ({ rules, clientConfig: client(path) }));
    await register("mutating", space, hooks);
    const make = () => call("POST", objects(plural, space), objectOf(plural, start));
    await eventually(make, ({ body }) => JSON.stringify(body.data) === JSON.stringify(data));
  });
  it("Admission webhook, deny custom resource definition", async () => {
    const rules = [rule("customresourcedefinitions", ["CREATE"], "apiextensions.k8s.io")];
    const objectSelector = { matchLabels: { "webhook-e2e-test": "webhook-disallow" } };
    const hook = await register("validating", "", [
      { rules, clientConfig: client("/deny"), objectSelector, namespaceSelector: {} },
    ]);
    const make = () => definition(unique("d").replace(/-/g, ""), open_, objectSelector.matchLabels);
    await eventually(
      async () => (await call("POST", crds, make())).status,
      (status) => status === 403,
    );
    await must("DELETE", hook);
  });
});

describe("policies", () => {
  const matching = (space: string) => ({
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": space } },
    resourceRules: [rule("deployments", ["CREATE"], "apps")],
  });
  const bind = async (plural: string, policy: ApiObject, binding: ApiObject) => {
    const name = `${unique("policy")}.example.com`;
    await must("POST", `${root}/${plural}policies`, { metadata: { name }, spec: policy });
    await must("POST", `${root}/${plural}policybindings`, {
      metadata: { name },
      spec: { policyName: name, ...binding },
    });
    return `${root}/${plural}policies/${name}`;
  };
  const deploy = (space: string, replicas: number) =>
    call("POST", `/apis/apps/v1/namespaces/${space}/deployments`, workload(unique("d"), replicas));

  it.each([
    ["ValidatingAdmissionPolicy", [{ expression: "object.spec.replicas > 1" }], []],
    [
      "ValidatingAdmissionPolicy with variables",
      [{ expression: "variables.oddReplicas == false && variables.replicas > 1" }],
      [
        { name: "replicas", expression: "object.spec.replicas" },
        { name: "oddReplicas", expression: "variables.replicas % 2 == 1" },
      ],
    ],
  ])("%s", async (_, validations, variables) => {
    const space = await namespace();
    const policy = { failurePolicy: "Fail", matchConstraints: matching(space), validations, variables };
    const path = await bind("validatingadmission", policy, { validationActions: ["Deny"] });
    const checked = await waitFor(path, ({ status }) => status?.typeChecking !== undefined);
    expect(checked.status.typeChecking.expressionWarnings ?? []).toEqual([]);
    await eventually(
      async () => (await deploy(space, 1)).status,
      (status) => status === 422,
    );
    expect((await deploy(space, 2)).status).toBe(201);
  });
  it.each([
    ["MutatingAdmissionPolicy", "Object{spec: Object.spec{replicas: 3}}", ({ spec }: ApiObject) => spec.replicas === 3],
    [
      "MutatingAdmissionPolicy with annotations",
      'Object{metadata: Object.metadata{annotations: {"my-annotation": "yes"}}}',
      ({ metadata }: ApiObject) => metadata?.annotations?.["my-annotation"] === "yes",
    ],
  ])("%s", async (_, expression, isRight) => {
    const space = await namespace();
    const mutations = [{ patchType: "ApplyConfiguration", applyConfiguration: { expression } }];
    await bind("mutatingadmission", { matchConstraints: matching(space), mutations, reinvocationPolicy: "Never" }, {});
    await eventually(
      () => deploy(space, 1),
      ({ body }) => isRight(body),
    );
  });
});
