import { PassThrough } from "node:stream";
import { text as textOf } from "node:stream/consumers";
import { connect } from "node:tls";
import type { Pod } from "kubernetes-types/core/v1.js";
import { beforeAll, describe, expect, it } from "vitest";
import type { PodStream } from "../../src/apiserver/context.ts";
import { consumeDisruption } from "../../src/apiserver/pods/eviction.ts";
import { logOptions } from "../../src/apiserver/pods/log.ts";
import { idleKubelet, setStatus, startFixture, useFixture } from "./fixture.ts";

const streams: PodStream[] = [];
const follow = { log: new PassThrough(), isAborted: Promise.resolve() };

const fixture = await useFixture({
  podStreams(context) {
    streams.push(context);
    context.socket.end("HTTP/1.1 101 Switching Protocols\r\n\r\n");
  },
  kubelet: {
    ...idleKubelet,
    async logs(pod, options, signal) {
      if (!options.follow) return idleKubelet.logs(pod, options, signal);
      follow.isAborted = new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
      return follow.log;
    },
  },
});
const { call } = fixture;

beforeAll(async () => {
  await fixture.registry.create("pods", newPod("p"));
  await setStatus(fixture.registry, "pods", "default", "p", ready);
});

const newPod = (name: string): Pod => ({
  metadata: { name, namespace: "default", labels: { app: "x" } },
  spec: { nodeName: "n", containers: [{ name: "main", image: "i" }] },
});
const ready = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
const pods = "/api/v1/namespaces/default/pods";

describe("a pod's log", () => {
  it("is served as text/plain", async () => {
    const { status, text, headers } = await call("GET", `${pods}/p/log`);
    expect([status, text, headers["content-type"]]).toEqual([200, "one\ntwo\n", "text/plain"]);
  });

  it("streams until the client disconnects", async () => {
    const response = await call.open(`${pods}/p/log?follow=true`);
    const line = new Promise((resolve) => response.once("data", (chunk) => resolve(String(chunk))));
    follow.log.write("later\n");
    expect(await line).toBe("later\n");
    response.destroy();
    await follow.isAborted;
  });

  const pod = (containers: string[], init: string[] = []): Pod => ({
    metadata: { name: "p" },
    spec: { containers: containers.map((name) => ({ name })), initContainers: init.map((name) => ({ name })) },
  });
  it.each([
    [pod(["a"]), "", { container: "a", follow: false }],
    [
      pod(["a", "b"]),
      "container=b&tailLines=3&previous=true&timestamps",
      { container: "b", tailLines: 3, previous: true, timestamps: true },
    ],
    [pod(["a"], ["i"]), "", { container: "a" }],
    [pod(["a"], ["i"]), "container=i", { container: "i" }],
  ])("parses valid query options (case %#)", (object, query, options) => {
    expect(logOptions(new URLSearchParams(query), object)).toMatchObject(options);
  });
  it.each([
    [
      pod(["a", "b"], ["i", "j"]),
      "",
      "a container name must be specified for pod p, choose one of: [a b] or one of the init containers: [i j]",
    ],
    [pod(["a"]), "container=z", "container z is not valid for pod p"],
    [
      pod(["a"]),
      "tailLines=-1",
      'PodLogOptions "p" is invalid: tailLines: Invalid value: -1: must be greater than or equal to 0',
    ],
    [
      pod(["a"]),
      "sinceSeconds=0",
      'PodLogOptions "p" is invalid: sinceSeconds: Invalid value: 0: must be greater than 0',
    ],
    [pod(["a"]), "tailLines=x", 'strconv.ParseInt: parsing "x": invalid syntax'],
  ])("refuses invalid query options (case %#)", (object, query, message) => {
    expect(() => logOptions(new URLSearchParams(query), object)).toThrow(message);
  });
});

describe("eviction", () => {
  const budget = (allowed: number, observedGeneration = 1) => ({
    metadata: { name: "b", generation: 1 },
    status: { observedGeneration, disruptionsAllowed: allowed, currentHealthy: 2, desiredHealthy: 2, expectedPods: 3 },
  });

  it("decrements disruptionsAllowed, and is refused by a budget that allows none", () => {
    const object = budget(1);
    consumeDisruption(object, "p", 0);
    expect(object.status).toMatchObject({ disruptionsAllowed: 0, disruptedPods: { p: "1970-01-01T00:00:00Z" } });
    expect(() => consumeDisruption(budget(0), "p", 0)).toThrow("would violate the pod's disruption budget");
    expect(() => consumeDisruption(budget(1, 0), "p", 0)).toThrow(
      "Cannot evict pod as it would violate the pod's disruption budget.",
    );
  });

  it("is refused while the disruption budget is exhausted, and deletes the pod otherwise", async () => {
    await fixture.registry.create("pods", newPod("e"));
    await setStatus(fixture.registry, "pods", "default", "e", ready);
    const pdb = await fixture.registry.create("poddisruptionbudgets.policy", {
      metadata: { name: "b", namespace: "default" },
      spec: { minAvailable: 2, selector: { matchLabels: { app: "x" } } },
    });
    const allow = (disruptionsAllowed: number) =>
      setStatus(fixture.registry, "poddisruptionbudgets.policy", "default", "b", {
        disruptionsAllowed,
        currentHealthy: 2,
        desiredHealthy: 2,
        expectedPods: 2,
        observedGeneration: pdb.metadata.generation ?? 0,
      });
    await allow(0);
    const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name: "e", namespace: "default" } };
    const refused = await call("POST", `${pods}/e/eviction`, { body });
    expect(refused.body).toMatchObject({
      code: 429,
      reason: "TooManyRequests",
      details: {
        causes: [
          { reason: "DisruptionBudget", message: "The disruption budget b needs 2 healthy pods and has 2 currently" },
        ],
      },
    });
    await allow(1);
    expect(await call("POST", `${pods}/e/eviction`, { body })).toMatchObject({
      status: 201,
      body: { status: "Success" },
    });
    expect(fixture.registry.get("pods", "default", "e")).toMatchObject({
      metadata: { deletionTimestamp: expect.any(String) },
      status: { conditions: expect.arrayContaining([expect.objectContaining({ type: "DisruptionTarget" })]) },
    });
    expect(fixture.registry.get("poddisruptionbudgets.policy", "default", "b")?.status?.disruptionsAllowed).toBe(0);
  });
});

it("an eviction with a stale resourceVersion precondition gets 409, and with the current one succeeds", async () => {
  const { metadata } = await fixture.registry.create("pods", newPod("versioned"));
  const evict = (resourceVersion) =>
    call("POST", `${pods}/versioned/eviction`, {
      body: { apiVersion: "policy/v1", kind: "Eviction", deleteOptions: { preconditions: { resourceVersion } } },
    });
  expect(await evict("1")).toMatchObject({ status: 409 });
  expect(fixture.registry.get("pods", "default", "versioned")?.status?.conditions).toBeUndefined();
  expect(await evict(metadata.resourceVersion)).toMatchObject({ status: 201 });
});

describe("exec and port-forward requests", () => {
  /** Sends an upgrade request, and resolves with the first line of the answer. */
  const upgrade = (request: string, token = fixture.pki.adminToken): Promise<string> => {
    const socket = connect({ port: fixture.server.port, host: "127.0.0.1", ca: fixture.pki.caPem });
    socket.write(
      `${request} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${token}\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n`,
    );
    return textOf(socket);
  };

  it("reach the stream handler with their pod and query, by POST and by GET", async () => {
    expect(await upgrade(`POST ${pods}/p/exec?command=ls&command=-l&stdin=true`)).toMatch(/^HTTP\/1.1 101/);
    expect(await upgrade(`GET ${pods}/p/portforward`)).toMatch(/^HTTP\/1.1 101/);
    expect(streams.map(({ subresource, pod }) => [subresource, pod])).toEqual([
      ["exec", { namespace: "default", name: "p" }],
      ["portforward", { namespace: "default", name: "p" }],
    ]);
    expect(streams[0]?.query.getAll("command")).toEqual(["ls", "-l"]);
  });

  it("get 404 for a missing pod, 401 for a bad token and 400 without an upgrade", async () => {
    expect(await upgrade(`POST ${pods}/gone/exec`)).toMatch(/^HTTP\/1.1 404[\s\S]*pods \\"gone\\" not found/);
    expect(await upgrade(`POST ${pods}/p/log`)).toMatch(/^HTTP\/1.1 404/);
    expect(await upgrade(`POST ${pods}/p/exec`, "wrong")).toMatch(/^HTTP\/1.1 401/);
    expect((await call("POST", `${pods}/p/exec`, { body: {} })).body).toMatchObject({
      code: 400,
      message: "Upgrade request required",
    });
  });

  it("over WebSocket need the verb create, not only get", async () => {
    const rbac = "rbac.authorization.k8s.io";
    await fixture.registry.create(`roles.${rbac}`, {
      metadata: { name: "peek", namespace: "default" },
      rules: [{ apiGroups: [""], resources: ["pods/exec"], verbs: ["get"] }],
    });
    await fixture.registry.create(`rolebindings.${rbac}`, {
      metadata: { name: "peek", namespace: "default" },
      roleRef: { apiGroup: rbac, kind: "Role", name: "peek" },
      subjects: [{ kind: "ServiceAccount", name: "default", namespace: "default" }],
    });
    const { token } = await fixture.tokens.issueToken({ namespace: "default", serviceAccount: "default" });
    expect(await upgrade(`GET ${pods}/p/exec?command=ls`, token)).toMatch(
      /403[\s\S]*cannot create resource \\"pods\/exec\\"/,
    );
  });
});

it("an internal error reaches the client as a one-line 500, and is reported in full", async () => {
  const reported: unknown[] = [];
  const broken = new TypeError("x is not a function");
  const usage = async () => {
    throw broken;
  };
  const other = await startFixture({ report: (error) => reported.push(error), kubelet: { ...idleKubelet, usage } });
  await other.registry.create("pods", newPod("p"));
  const { body } = await other.call("GET", "/apis/metrics.k8s.io/v1beta1/pods");
  expect(body).toMatchObject({
    code: 500,
    reason: "InternalError",
    message: "Internal error occurred: x is not a function",
  });
  expect(reported).toEqual([broken]);
  await other.stop();
});

describe("other subresources", () => {
  it("serviceaccounts/token refuses a boundObjectRef to which it can't bind the token", async () => {
    const { metadata } = await fixture.registry.create("pods", {
      metadata: { name: "bound", namespace: "default" },
      spec: { containers: [{ name: "c", image: "i" }] },
    });
    const path = "/api/v1/namespaces/default/serviceaccounts/default/token";
    for (const [boundObjectRef, status] of [
      [{ kind: "Secret", name: "s" }, 400],
      [{ kind: "Node", name: "n" }, 400],
      [{ kind: "Pod" }, 400],
      [{ kind: "Pod", name: "bound", uid: "other" }, 409],
      [{ kind: "Pod", name: "bound", uid: metadata.uid }, 201],
      [{ kind: "Pod", name: "bound" }, 201],
      [null, 201],
    ])
      expect.soft((await call("POST", path, { body: { spec: { boundObjectRef } } })).status).toBe(status);
  });

  it("serviceaccounts/token issues a token that authenticates as the account", async () => {
    const path = "/api/v1/namespaces/default/serviceaccounts/default/token";
    const made = await call("POST", path, { body: { spec: { expirationSeconds: 600 } } });
    expect(made.status).toBe(201);
    expect(fixture.tokens.authenticate(made.body.status.token)?.user.username).toBe(
      "system:serviceaccount:default:default",
    );
    const short = await call("POST", path, { body: { spec: { expirationSeconds: 5 } } });
    expect(short.body.message).toContain(
      "spec.expirationSeconds: Invalid value: 5: may not specify a duration less than 10 minutes",
    );
    const review = await call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {
      body: { spec: { token: made.body.status.token } },
    });
    expect(review.body.status).toMatchObject({
      authenticated: true,
      user: { username: "system:serviceaccount:default:default" },
    });
  });

  it("a binding assigns a pod to a node, and a second one gets 409", async () => {
    const { spec, ...rest } = newPod("unbound");
    await fixture.registry.create("pods", { ...rest, spec: { containers: spec?.containers ?? [] } });
    const body = { target: { kind: "Node", name: "n1" } };
    expect((await call("POST", `${pods}/unbound/binding`, { body })).status).toBe(201);
    expect(fixture.registry.get("pods", "default", "unbound")?.spec?.nodeName).toBe("n1");
    expect((await call("POST", `${pods}/unbound/binding`, { body })).body).toMatchObject({
      code: 409,
      message: expect.stringContaining('already assigned to node "n1"'),
    });
  });

  it("scale reads the replicas, and sets them by PUT and PATCH", async () => {
    await fixture.registry.create("statefulsets.apps", {
      metadata: { name: "s", namespace: "default" },
      spec: {
        replicas: 2,
        serviceName: "s",
        selector: { matchLabels: { app: "s" } },
        template: { metadata: { labels: { app: "s" } }, spec: { containers: [{ name: "c", image: "i" }] } },
      },
    });
    const path = "/apis/apps/v1/namespaces/default/statefulsets/s/scale";
    const { body } = await call("GET", path);
    expect(body).toMatchObject({
      kind: "Scale",
      apiVersion: "autoscaling/v1",
      spec: { replicas: 2 },
      status: { selector: "app=s" },
    });
    const put = await call("PUT", path, { body: { ...body, spec: { replicas: 3 } } });
    expect(put).toMatchObject({ status: 200, body: { spec: { replicas: 3 } } });
    expect((await call("PUT", path, { body: { ...body, spec: { replicas: 4 } } })).body).toMatchObject({
      code: 409,
      reason: "Conflict",
    });
    const patched = await call("PATCH", path, {
      body: { spec: { replicas: 0 } },
      headers: { "content-type": "application/merge-patch+json" },
    });
    expect(patched.status).toBe(200);
    expect(fixture.registry.get("statefulsets.apps", "default", "s")?.spec?.replicas).toBe(0);
    const negative = await call("PUT", path, { body: { spec: { replicas: -1 } } });
    expect(negative.body).toMatchObject({
      code: 422,
      message: expect.stringContaining("must be greater than or equal to 0"),
    });
  });

  it("PodMetrics show the usage that the kubelet measures", async () => {
    const { body } = await call("GET", "/apis/metrics.k8s.io/v1beta1/namespaces/default/pods/p");
    expect(body).toMatchObject({
      kind: "PodMetrics",
      containers: [{ name: "main", usage: { cpu: "12000000n", memory: "20480Ki" } }],
    });
  });
});
