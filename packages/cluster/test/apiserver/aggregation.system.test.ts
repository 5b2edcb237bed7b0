/** An APIService: requests for its group go to another server, with the identity of the user. */
import { once } from "node:events";
import { Agent, createServer, request, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { afterAll, beforeAll, expect, it } from "vitest";
import { issueAuthority, issueServingCertificate } from "../../src/apiserver/pki/issue.ts";
import { setStatus, useFixture } from "./fixture.ts";

const resource = "apiservices.apiregistration.k8s.io";
const name = "v1.pets.example";
const resources = [
  { name: "cats", singularName: "cat", kind: "Cat", namespaced: true, verbs: ["get", "list"], shortNames: ["ct"] },
];
let other: Server;

const fixture = await useFixture();
const { call } = fixture;

beforeAll(async () => {
  const authority = issueAuthority();
  const { certificatePem: cert, keyPem: key } = issueServingCertificate(authority, ["pets.default.svc"]);
  const settings = fixture.registry.get("configmaps", "kube-system", "extension-apiserver-authentication")?.data;
  const ca = settings?.["requestheader-client-ca-file"] ?? fixture.pki.frontProxy.caPem;
  other = createServer({ cert, key, ca, requestCert: true }, async (incoming, response) => {
    const { method, url, headers, socket } = incoming;
    const sent = method === "DELETE" ? await text(incoming) : "";
    const { subject } = (socket as TLSSocket).getPeerCertificate();
    const list = { kind: "APIResourceList", groupVersion: "pets.example/v1", resources };
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify(url === "/apis/pets.example/v1" ? list : { url, headers, sent, by: subject.CN }));
  });
  other.listen(0, "127.0.0.1");
  await once(other, "listening");
  const { port } = other.address() as AddressInfo;
  const metadata = { name: "pets", namespace: "default" };
  await fixture.registry.create("services", { metadata, spec: { ports: [{ port: 443 }] } });
  await fixture.registry.create("endpoints", {
    metadata,
    subsets: [{ addresses: [{ ip: "127.0.0.1" }], ports: [{ port }] }],
  });
  await fixture.registry.create(resource, {
    metadata: { name },
    spec: {
      group: "pets.example",
      version: "v1",
      groupPriorityMinimum: 100,
      versionPriority: 10,
      caBundle: Buffer.from(authority.certificatePem).toString("base64"),
      service: { name: "pets", namespace: "default", port: 443 },
    },
  });
});
afterAll(() => {
  other.close();
  other.closeAllConnections();
});

const setAvailable = (status: string) =>
  setStatus(fixture.registry, resource, "", name, { conditions: [{ type: "Available", status }] });

const path = "/apis/pets.example/v1/namespaces/default/cats/tom?pretty=a%2Fb";

it("an aggregated API server receives no requests before its APIService is available", async () => {
  expect(await call("GET", path)).toMatchObject({ status: 503, body: { reason: "ServiceUnavailable" } });
});

it("an aggregated API server receives the caller's identity, and only from this server", async () => {
  await setAvailable("True");
  const headers = {
    "x-remote-user": "forged",
    "impersonate-user": "jane",
    "impersonate-group": "system:masters",
    "sec-websocket-protocol": "base64url.bearer.authorization.k8s.io.c2VjcmV0",
  };
  const { body } = await call("GET", path, { headers });
  expect(body).toMatchObject({
    url: path,
    by: "front-proxy-client",
    headers: {
      host: "pets.default.svc",
      "x-remote-user": "jane",
      "x-remote-group": "system:masters, system:authenticated",
    },
  });
  const secret = /^(authorization|sec-websocket-protocol|impersonate-.*)$/;
  expect(Object.keys(body.headers).filter((each) => secret.test(each))).toEqual([]);
});

it("a request smuggled in a chunked body reaches an aggregated API server only as a body", async () => {
  await setAvailable("True");
  const sent = "GET /hidden HTTP/1.1\r\nhost: a\r\nx-remote-user: forged\r\n\r\n";
  const headers = { "transfer-encoding": "chunked" };
  expect((await call("DELETE", path, { body: sent, headers })).body).toMatchObject({ url: path, sent });
});

it("an aggregated API server may respond before it has read the request's body", async () => {
  await setAvailable("True");
  const agent = new Agent({ keepAlive: true, maxSockets: 1, ca: fixture.pki.caPem });
  const authorization = `Bearer ${fixture.pki.adminToken}`;
  const ask = (method: string, headers = {}) =>
    request(`${fixture.server.url}${path}`, { agent, method, headers: { authorization, ...headers } });
  const early = ask("POST", { "content-length": 1_000_001 });
  early.write("a");
  const [answer] = await once(early, "response");
  await once(answer.resume(), "end");
  early.end(Buffer.alloc(1_000_000));
  const [next] = await once(ask("GET").end(), "response");
  expect(await text(next)).toContain("front-proxy-client");
  agent.destroy();
});

it("an aggregated API appears in discovery", async () => {
  await fixture.server.discoverApi(name);
  const { groups } = (await call("GET", "/apis")).body;
  expect(groups).toContainEqual(expect.objectContaining({ name: "pets.example" }));
  expect((await call("GET", "/apis/pets.example/v1")).body.resources).toMatchObject([{ name: "cats", kind: "Cat" }]);
  const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
  const { items } = (await call("GET", "/apis", { headers: { accept } })).body;
  const found = items.find(({ metadata }: { metadata: { name: string } }) => metadata.name === "pets.example");
  expect(found.versions).toMatchObject([{ version: "v1", freshness: "Current", resources: [{ resource: "cats" }] }]);
});

it("the API server keeps an APIService for the group versions that it serves itself", async () => {
  await expect
    .poll(() => fixture.registry.get(resource, "", "v1.apps")?.spec, { interval: 10 })
    .toMatchObject({ version: "v1" });
  expect(fixture.registry.get(resource, "", "v1.")?.metadata.labels).toEqual({
    "kube-aggregator.kubernetes.io/automanaged": "onstart",
  });
});
