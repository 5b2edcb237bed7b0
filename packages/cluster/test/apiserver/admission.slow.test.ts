/** Tests webhooks and policies over real connections. */
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { useFixture } from "./fixture.ts";

const base = "/apis/admissionregistration.k8s.io/v1";
const configMaps = "/api/v1/namespaces/default/configmaps";
const rules = [
  { apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"], operations: ["CREATE", "UPDATE", "DELETE"] },
];

let server: Server;
let asked: ApiObject[];
let answer: (request: ApiObject) => ApiObject;

const fixture = await useFixture();
const client = fixture.call;

beforeAll(async () => {
  const { certificatePem: cert, keyPem: key } = fixture.pki.issue(["localhost", "hooks.default.svc"]);
  server = createServer({ cert, key }, async (request, response) => {
    const review = (await json(request)) as ApiObject;
    asked.push(review.request);
    response.setHeader("content-type", "application/json");
    const reply = { uid: review.request.uid, ...answer(review.request) };
    response.end(JSON.stringify({ apiVersion: review.apiVersion, kind: "AdmissionReview", response: reply }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
});

beforeEach(() => {
  asked = [];
  answer = () => ({ allowed: true });
});

afterEach(async () => {
  const kinds = ["validatingwebhookconfigurations", "mutatingwebhookconfigurations"];
  const policies = ["validating", "mutating"].flatMap((kind) => [
    `${kind}admissionpolicybindings`,
    `${kind}admissionpolicies`,
  ]);
  for (const path of [...[...kinds, ...policies].map((kind) => `${base}/${kind}`), configMaps]) await erase(path);
});

afterAll(async () => {
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

const post = (path: string, body: ApiObject) => client("POST", path, { body });
const erase = (path: string) => client("DELETE", path);
const caBundle = () => Buffer.from(fixture.pki.caPem).toString("base64");

async function register(kind: "Mutating" | "Validating", hook: ApiObject = {}): Promise<void> {
  const url = `https://localhost:${(server.address() as AddressInfo).port}/review`;
  const webhook = {
    name: "judge.example.com",
    clientConfig: { url, caBundle: caBundle() },
    rules,
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    ...hook,
  };
  const body = { metadata: { name: kind.toLowerCase() }, webhooks: [webhook] };
  const { status } = await post(`${base}/${kind.toLowerCase()}webhookconfigurations`, body);
  expect(status).toBe(201);
}

const map = (name: string, data: ApiObject = {}) => ({ metadata: { name }, data });
const patchOf = (...operations: ApiObject[]) => ({
  allowed: true,
  patchType: "JSONPatch",
  patch: Buffer.from(JSON.stringify(operations)).toString("base64"),
});

describe("a validating webhook", () => {
  it("receives the user and the request, and its denial is returned to the client", async () => {
    await register("Validating");
    answer = () => ({ allowed: false, status: { code: 403, reason: "Forbidden", message: "not on Fridays" } });
    const { status, body } = await post(configMaps, map("a", { k: "v" }));
    expect([status, body.reason, body.message]).toEqual([
      403,
      "Forbidden",
      'admission webhook "judge.example.com" denied the request: not on Fridays',
    ]);
    expect(asked).toMatchObject([
      {
        operation: "CREATE",
        name: "a",
        namespace: "default",
        kind: { group: "", version: "v1", kind: "ConfigMap" },
        resource: { group: "", version: "v1", resource: "configmaps" },
        userInfo: { username: "kubernetes-admin" },
        object: { kind: "ConfigMap", data: { k: "v" } },
        oldObject: null,
        dryRun: false,
      },
    ]);
    expect(fixture.registry.get("configmaps", "default", "a")).toBeUndefined();
  });

  it("that denies a request without a status yields a 400 that says there is no explanation", async () => {
    await register("Validating");
    answer = () => ({ allowed: false });
    const { status, body } = await post(configMaps, map("a"));
    expect([status, body.message]).toEqual([
      400,
      'admission webhook "judge.example.com" denied the request without explanation',
    ]);
  });

  it("receives the old object on updates and deletions, also for writes by controllers", async () => {
    await register("Validating");
    await post(configMaps, map("a", { k: "1" }));
    await client("PATCH", `${configMaps}/a`, {
      body: { data: { k: "2" } },
      headers: { "content-type": "application/merge-patch+json" },
    });
    await fixture.registry.modify(
      "configmaps",
      "default",
      "a",
      (draft) => void Object.assign(draft, { data: { k: "3" } }),
      {
        fieldManager: "some-controller",
      },
    );
    await erase(`${configMaps}/a`);
    expect(asked.map(({ operation, object, oldObject }) => [operation, object?.data.k, oldObject?.data.k])).toEqual([
      ["CREATE", "1", undefined],
      ["UPDATE", "2", "1"],
      ["UPDATE", "3", "2"],
      ["DELETE", undefined, "3"],
    ]);
    expect(asked[2]?.userInfo.username).toBe("system:serviceaccount:kube-system:some-controller");
  });

  it("is told who writes in an older API version, or evicts a pod", async () => {
    const pods = "/api/v1/namespaces/default/pods";
    await post(pods, { metadata: { name: "p" }, spec: { containers: [{ name: "main", image: "none" }] } });
    const resources = ["horizontalpodautoscalers", "pods"];
    await register("Validating", { rules: [{ apiGroups: ["*"], apiVersions: ["*"], resources, operations: ["*"] }] });
    const spec = { maxReplicas: 2, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" } };
    await post("/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers", { metadata: { name: "h" }, spec });
    await post(`${pods}/p/eviction`, { metadata: { name: "p" } });
    expect(asked.map(({ operation, userInfo }) => [operation, userInfo.username])).toEqual([
      ["CREATE", "kubernetes-admin"],
      ["DELETE", "kubernetes-admin"],
    ]);
  });

  it("is called again if the object changed during the call", async () => {
    await register("Validating");
    await post(configMaps, map("a", { n: "0" }));
    const adding = async () => {
      await fixture.registry.modify("configmaps", "default", "a", (draft) => {
        draft.data = { n: String(Number(draft.data?.n) + 1) };
      });
    };
    await Promise.all(Array.from({ length: 5 }, adding));
    expect(new Set(asked.map(({ object }) => object.data.n))).toEqual(new Set(["0", "1", "2", "3", "4", "5"]));
    expect(fixture.registry.get("configmaps", "default", "a")?.data).toEqual({ n: "5" });
  });

  it("is skipped on failure if its failurePolicy is Ignore, and otherwise fails the request", async () => {
    const clientConfig = { service: { name: "nobody", namespace: "default" } };
    await register("Validating", { clientConfig, failurePolicy: "Ignore" });
    expect((await post(configMaps, map("a"))).status).toBe(201);
    await erase(`${base}/validatingwebhookconfigurations/validating`);
    await register("Validating", { clientConfig });
    const { status, body } = await post(configMaps, map("b"));
    expect([status, body.message]).toEqual([
      500,
      'Internal error occurred: failed calling webhook "judge.example.com": failed to call webhook: service "nobody" not found',
    ]);
  });

  it("is not called if the kind, the object selector or a match condition does not match", async () => {
    await register("Validating", {
      objectSelector: { matchLabels: { judged: "yes" } },
      matchConditions: [{ name: "big", expression: "size(object.data) > 1" }],
    });
    const labels = { judged: "yes" };
    await post("/api/v1/namespaces/default/secrets", { metadata: { name: "s", labels } });
    await post(configMaps, map("unlabelled", { a: "1", b: "2" }));
    await post(configMaps, { metadata: { name: "small", labels }, data: { a: "1" } });
    await post(configMaps, { metadata: { name: "big", labels }, data: { a: "1", b: "2" } });
    expect(asked.map(({ name }) => name)).toEqual(["big"]);
  });

  it("fails the request with 500 if its response has another request's uid", async () => {
    await register("Validating");
    answer = () => ({ uid: "another", allowed: true });
    const { status, body } = await post(configMaps, map("a"));
    expect([status, body.message]).toEqual([500, expect.stringContaining("expected response.uid=")]);
  });
});

describe("a mutating webhook", () => {
  it("changes the stored object, and validating webhooks see the change", async () => {
    await register("Mutating");
    await register("Validating");
    answer = ({ object }) =>
      object.data?.added
        ? { allowed: true, warnings: ["seen"] }
        : patchOf({ op: "add", path: "/data/added", value: "1" });
    const { status, body, headers } = await post(configMaps, map("a", { k: "v" }));
    expect([status, body.data]).toEqual([201, { k: "v", added: "1" }]);
    expect(headers.warning).toContain("seen");
    expect(asked.map(({ object }) => object.data.added)).toEqual([undefined, "1"]);
  });

  it("that makes the object invalid fails the request with 422", async () => {
    await register("Mutating");
    answer = () => patchOf({ op: "add", path: "/data/bad~1key", value: "1" });
    const { status, body } = await post(configMaps, map("a", { k: "v" }));
    expect([status, body.message]).toEqual([422, expect.stringContaining("data[bad/key]: Invalid value")]);
  });

  it("fails the request with 500 if its patch does not apply", async () => {
    await register("Mutating");
    answer = () => patchOf({ op: "remove", path: "/nothing" });
    expect((await post(configMaps, map("a"))).status).toBe(500);
  });

  it("also patches a dry run, which stores nothing", async () => {
    await register("Mutating");
    answer = () => patchOf({ op: "add", path: "/data/added", value: "1" });
    const { body } = await post(`${configMaps}?dryRun=All`, map("a", { k: "v" }));
    expect(body.data).toEqual({ k: "v", added: "1" });
    expect(asked[0]?.dryRun).toBe(true);
    expect(fixture.registry.get("configmaps", "default", "a")).toBeUndefined();
  });
});

describe("an admission policy", () => {
  const policy = (validation: ApiObject, fields: ApiObject = {}) => ({
    metadata: { name: "few" },
    spec: { matchConstraints: { resourceRules: rules }, validations: [validation], ...fields },
  });
  const bind = (...validationActions: string[]) => ({
    metadata: { name: "few-binding" },
    spec: { policyName: "few", validationActions },
  });
  const enforce = async (what: ApiObject, binding: ApiObject = bind("Deny")) => {
    expect((await post(`${base}/validatingadmissionpolicies`, what)).status).toBe(201);
    expect((await post(`${base}/validatingadmissionpolicybindings`, binding)).status).toBe(201);
  };

  it("denies requests only once it has a binding, and names the failed expression", async () => {
    await post(`${base}/validatingadmissionpolicies`, policy({ expression: "size(object.data) < 2" }));
    expect((await post(configMaps, map("before", { a: "1", b: "2" }))).status).toBe(201);
    await post(`${base}/validatingadmissionpolicybindings`, bind("Deny"));
    const { status, body } = await post(configMaps, map("a", { a: "1", b: "2" }));
    expect([status, body.reason, body.message]).toEqual([
      422,
      "Invalid",
      `configmaps "a" is forbidden: ValidatingAdmissionPolicy 'few' with binding 'few-binding' denied request: failed expression: size(object.data) < 2`,
    ]);
    expect((await post(configMaps, map("b", { a: "1" }))).status).toBe(201);
  });

  it("only warns if the action of its binding is Warn", async () => {
    await enforce(policy({ expression: "size(object.data) < 2", message: "too much" }), bind("Warn"));
    const { status, headers } = await post(configMaps, map("a", { a: "1", b: "2" }));
    expect(status).toBe(201);
    expect(headers.warning).toContain(
      "Validation failed for ValidatingAdmissionPolicy 'few' with binding 'few-binding': too much",
    );
  });

  it("can use variables, params and the request in its expressions", async () => {
    await post(configMaps, map("limits", { most: "1" }));
    const variables = [{ name: "most", expression: "int(params.data.most)" }];
    const expression = "request.operation != 'CREATE' || size(object.data) <= variables.most";
    await enforce(policy({ expression }, { variables, paramKind: { apiVersion: "v1", kind: "ConfigMap" } }), {
      ...bind("Deny"),
      spec: { ...bind("Deny").spec, paramRef: { name: "limits", parameterNotFoundAction: "Deny" } },
    });
    expect((await post(configMaps, map("a", { a: "1", b: "2" }))).status).toBe(422);
    expect((await post(configMaps, map("b", { a: "1" }))).status).toBe(201);
    expect((await erase(`${configMaps}/b`)).status).toBe(200);
  });

  it.each([
    ["Deny", "Fail", 422],
    ["Deny", "Ignore", 201],
    ["Allow", "Fail", 201],
  ])(
    "with missing params, parameterNotFoundAction %s and failurePolicy %s answers %i",
    async (action, failurePolicy, code) => {
      const fields = { failurePolicy, paramKind: { apiVersion: "v1", kind: "ConfigMap" } };
      await enforce(policy({ expression: String(code === 422) }, fields), {
        ...bind("Deny"),
        spec: { ...bind("Deny").spec, paramRef: { name: "absent", parameterNotFoundAction: action } },
      });
      const { status, body } = await post(configMaps, map("a"));
      expect(status).toBe(code);
      if (code === 422) expect(body.message).toContain("failed to configure binding: no params found");
    },
  );

  const mutate = async (name: string, mutations: ApiObject[], fields: ApiObject = {}) => {
    const spec = { matchConstraints: { resourceRules: rules }, reinvocationPolicy: "Never", mutations, ...fields };
    expect((await post(`${base}/mutatingadmissionpolicies`, { metadata: { name }, spec })).status).toBe(201);
    const binding = { metadata: { name }, spec: { policyName: name } };
    expect((await post(`${base}/mutatingadmissionpolicybindings`, binding)).status).toBe(201);
  };

  it("runs each mutation on the result of the last, and with Ignore skips only the one that fails", async () => {
    const appendTo = (field: string) => ({
      patchType: "JSONPatch",
      jsonPatch: { expression: `[JSONPatch{op: "replace", path: "/data/a", value: object.data.${field} + "!"}]` },
    });
    await mutate("append", ["a", "absent", "a"].map(appendTo), { failurePolicy: "Ignore" });
    expect((await post(configMaps, map("a", { a: "1" }))).body.data).toEqual({ a: "1!!" });
  });

  it("mutates the object before a validating policy checks it", async () => {
    const expression = `Object{metadata: Object.metadata{annotations: {"from": object.metadata.name + "{a: b}"}}}`;
    await mutate("apply", [{ patchType: "ApplyConfiguration", applyConfiguration: { expression } }]);
    const step = `[JSONPatch{op: "add", path: "/metadata/annotations/" + jsonpatch.escapeKey("x/y"), value: string(size(object.data))}]`;
    await mutate("patch", [{ patchType: "JSONPatch", jsonPatch: { expression: step } }]);
    await enforce(policy({ expression: `"x/y" in object.metadata.annotations` }), bind("Deny"));
    const { status, body } = await post(configMaps, map("a", { a: "1" }));
    expect([status, body.metadata.annotations]).toEqual([201, { from: "a{a: b}", "x/y": "1" }]);
  });

  it("with invalid CEL is refused with 422", async () => {
    const { status, body } = await post(`${base}/validatingadmissionpolicies`, policy({ expression: "1 +" }));
    expect([status, body.message]).toEqual([
      422,
      expect.stringContaining("spec.validations[0].expression: Invalid value"),
    ]);
  });

  it("a webhook whose match condition is invalid CEL is refused", async () => {
    const webhook = {
      name: "a.x.io",
      sideEffects: "None",
      admissionReviewVersions: ["v1"],
      clientConfig: { url: "https://localhost:1/" },
      matchConditions: [{ name: "x", expression: "... 0" }],
    };
    const body = { metadata: { name: "bad" }, webhooks: [webhook] };
    const answer = await post(`${base}/validatingwebhookconfigurations`, body);
    expect([answer.status, answer.body.message]).toEqual([
      422,
      expect.stringMatching(/webhooks\[0\]\.matchConditions\[0\]\.expression: .*compilation failed/),
    ]);
  });
});
