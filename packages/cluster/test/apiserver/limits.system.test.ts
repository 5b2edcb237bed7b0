/** Tests clients that send too much, invalid data, or data very slowly. */
import { once } from "node:events";
import { connect, type TLSSocket } from "node:tls";
import { describe, expect, it } from "vitest";
import type { ConnectionLimits } from "../../src/apiserver/http/limits.ts";
import { useFixture } from "./fixture.ts";

const shortTimeouts: Partial<ConnectionLimits> = { headTimeoutMs: 100, requestTimeoutMs: 200, checkEveryMs: 20 };

const fixture = await useFixture({ limits: { connections: 8 } });
const { call } = fixture;
/** Only for requests that never end: on a busy machine, any request may take longer than this server allows. */
const hurried = await useFixture({ limits: shortTimeouts });

async function dial({ server, pki } = fixture): Promise<TLSSocket> {
  const socket = connect({ host: "127.0.0.1", port: server.port, ca: pki.caPem });
  socket.on("error", () => undefined);
  await new Promise((resolve) => socket.once("secureConnect", resolve).once("close", resolve));
  return socket;
}

/** Everything that the server sends until it closes the connection. */
async function answerTo(socket: TLSSocket, ...texts: string[]): Promise<string> {
  let answer = "";
  socket.on("data", (chunk: Buffer) => (answer += chunk.toString("latin1")));
  const closed = once(socket, "close");
  for (const text of texts) socket.write(text);
  await closed;
  return answer;
}

const authorized = () => `Authorization: Bearer ${hurried.pki.adminToken}\r\n`;

describe("the API server withstands", () => {
  it("request headers that are too large", async () => {
    const flood = Array.from({ length: 2000 }, (_, index) => `X-Flood-${index}: ${"x".repeat(60)}\r\n`).join("");
    expect(await answerTo(await dial(), `GET /api HTTP/1.1\r\nHost: a\r\n${flood}\r\n`)).toMatch(/^HTTP\/1\.1 431 /);
  });

  it("request headers that never end", async () => {
    expect(await answerTo(await dial(hurried), "GET /api HTTP/1.1\r\nHost: a\r\n")).toMatch(/^HTTP\/1\.1 408 /);
  });

  it("a request body that never ends", async () => {
    const head = `POST /api/v1/namespaces HTTP/1.1\r\nHost: a\r\n${authorized()}Content-Type: application/json\r\n`;
    const answer = await answerTo(await dial(hurried), `${head}Content-Length: 1000\r\n\r\n{`);
    expect(answer).toMatch(/^HTTP\/1\.1 4\d\d /);
  });

  it("bytes that are not HTTP", async () => {
    expect(await answerTo(await dial(), "\u0000\u0001 nonsense\r\n\r\n")).toMatch(/^HTTP\/1\.1 400 /);
  });

  it("more connections than its limit, and serves again when they are closed", async () => {
    const held = await Promise.all(Array.from({ length: 12 }, () => dial()));
    await expect.poll(() => held.filter((socket) => socket.destroyed).length).toBeGreaterThanOrEqual(4);
    for (const socket of held) socket.destroy();
    await expect.poll(async () => (await call("GET", "/readyz").catch(() => undefined))?.status).toBe(200);
  });
});

describe("path traversal", () => {
  it.each([
    "/api/v1/namespaces/default/configmaps/..%2f..%2fsecrets",
    "/api/v1/namespaces/default/pods/%00/log",
    "/api/v1/namespaces/default/pods/a/log/..%2f..%2f..%2fetc%2fpasswd",
    "/api/v1/namespaces/%zz/pods/a",
    "//etc/passwd",
    "/logs/../../etc/passwd",
  ])("%s is refused", async (path) => {
    const { status, text } = await call("GET", path);
    expect(status).toBeGreaterThanOrEqual(400);
    expect(status).toBeLessThan(500);
    expect(text).not.toContain("root:");
  });

  it.each([
    ["configmaps", { metadata: { name: "a" }, data: { "../escape": "x" } }, /data\[\.\.\/escape\].*a valid config key/],
    ["configmaps", { metadata: { name: "../a" } }, /metadata\.name: Invalid value: "\.\.\/a"/],
    ["secrets", { metadata: { name: "a" }, data: { "..": "eA==" } }, /data\[\.\.\]/],
  ])("%s %j is refused", async (resource, body, reason) => {
    const answer = await call("POST", `/api/v1/namespaces/default/${resource}`, { body });
    expect(answer.status).toBe(422);
    expect(answer.body).toMatchObject({ reason: "Invalid", message: expect.stringMatching(reason) });
  });

  it.each([
    [{ name: "../v", emptyDir: {} }, { name: "../v", mountPath: "/x" }, "spec.volumes[0].name"],
    [{ name: "v", emptyDir: {} }, { name: "v", mountPath: "/x", subPath: "../../etc" }, "must not contain '..'"],
    [{ name: "v", emptyDir: {} }, { name: "v", mountPath: "/x", subPath: "/etc" }, "must be a relative path"],
    [
      { name: "v", configMap: { name: "c", items: [{ key: "k", path: "../../k" }] } },
      { name: "v", mountPath: "/x" },
      "must not contain '..'",
    ],
  ])("a pod with volume %j is refused", async (volume, mount, reason) => {
    const containers = [{ name: "main", image: "busybox", volumeMounts: [mount] }];
    const body = { metadata: { name: "p" }, spec: { volumes: [volume], containers } };
    const answer = await call("POST", "/api/v1/namespaces/default/pods", { body });
    expect(answer.text).toContain(reason);
    expect(answer.status).toBe(422);
  });
});
