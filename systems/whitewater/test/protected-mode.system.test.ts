import { expect, it, onTestFinished } from "vitest";
import { PEER_PATH } from "../src/http/peer-paths.ts";
import { serveHttp } from "../src/http/server.ts";
import { RawClient, startServer } from "./etcd/testing.ts";

it("a public address is refused at both ports until authentication is on", async () => {
  let isPrivate = true;
  const isTrusted = () => isPrivate;
  const server = await startServer({ isTrusted });
  const http = await serveHttp({
    ...{ host: "127.0.0.1", port: 0, isTrusted, guard: () => undefined, context: { member: () => server } },
    limits: { maxConnections: 10, maxRequests: 10, maxBodyBytes: 1024, requestMs: 60_000 },
  });
  const outsider = new RawClient(server.port);
  onTestFinished(async () => {
    outsider.close();
    await Promise.all([http.stop(), server.stop()]);
  });
  const send = (port: number, method: string, path: string, body: object, headers = {}) =>
    fetch(`http://127.0.0.1:${port}${path}`, { method, headers, body: JSON.stringify(body) });
  await server.client.call("Auth/UserAdd", { name: "root", password: "secret" });
  await server.client.call("Auth/UserGrantRole", { user: "root", role: "root" });

  isPrivate = false;
  const refused = { code: 7, message: expect.stringContaining("TRUSTED_NETWORKS") };
  expect(await outsider.call("KV/Put", { key: Buffer.from("a") })).toEqual(refused);
  expect(await outsider.call("Auth/AuthEnable", {})).toEqual(refused);
  expect((await send(server.port, "POST", "/v3/kv/put", { key: "YQ==" })).status).toBe(403);
  expect((await send(http.port, "PUT", "/v1/kv/a", {})).status).toBe(403);
  expect((await send(http.port, "POST", PEER_PATH, {})).status).toBe(403);

  await server.client.call("Auth/AuthEnable", {});
  const signedIn = await send(http.port, "POST", "/v1/authenticate", { user: "root", password: "secret" });
  const { token } = await signedIn.json();
  expect((await send(server.port, "POST", "/v3/kv/put", { key: "YQ==" }, { authorization: token })).status).toBe(200);
  expect((await send(http.port, "PUT", "/v1/kv/a", {}, { authorization: token })).ok).toBe(true);
});
