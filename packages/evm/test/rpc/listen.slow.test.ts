import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect as connectTcp } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { createAccess } from "../../src/rpc/server/access.ts";
import { Backlog } from "../../src/rpc/server/backlog.ts";
import { createDispatch } from "../../src/rpc/server/dispatch.ts";
import { listen } from "../../src/rpc/server/listen.ts";

const open: { close(): Promise<void> }[] = [];
afterEach(async () => {
  await Promise.all(open.splice(0).map((server) => server.close()));
});

async function start({
  access = {},
  limits = {},
  handle = (method, _params, _client) => method,
  jwtSecret = undefined as Uint8Array | undefined,
  draining = undefined as Uint8Array | undefined,
} = {}) {
  const resolved = resolveLimits(limits);
  const backlog = new Backlog(resolved.backlogBytes);
  const serving = {
    dispatch: createDispatch(handle, resolved),
    access: createAccess(access),
    backlog,
    limits: resolved,
    height: () => 7n,
  };
  const server = await listen({ port: 0, jwtSecret, draining }, serving as never);
  open.push(server);
  return Object.assign(server, { backlog });
}

const encode = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");
function tokenOf(claims, secret, alg = "HS256") {
  const said = `${encode({ alg, typ: "JWT" })}.${encode({ iat: Math.floor(Date.now() / 1000), ...claims })}`;
  return `${said}.${createHmac("sha256", secret).update(said).digest("base64url")}`;
}

const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "a" });

/** Needed because `fetch` does not let the caller set `Host` and `Origin`. */
async function send({ port }, headers = {}, text = body, method = "POST") {
  const sent = request({
    port,
    host: "127.0.0.1",
    method,
    headers: { "content-type": "application/json", ...headers },
  });
  sent.end(method === "POST" ? text : undefined);
  const [response] = await once(sent, "response");
  const chunks = await response.toArray();
  return { status: response.statusCode, headers: response.headers, text: Buffer.concat(chunks).toString() };
}

async function connect({ port }, headers = {}) {
  const socket = new WebSocket(`ws://127.0.0.1:${port}`, { headers });
  await once(socket, "open");
  return socket;
}
const next = async (socket) => JSON.parse(String((await once(socket, "message"))[0]));

describe("HTTP", () => {
  it("answers, and closes the connection, once it drains", async () => {
    const draining = new Uint8Array(1);
    const server = await start({ draining });
    expect((await send(server)).headers.connection).toBe("keep-alive");
    draining[0] = 1;
    expect(await send(server)).toMatchObject({ status: 200, headers: { connection: "close" } });
  });

  it("answers JSON-RPC over POST, and GET with an empty body", async () => {
    const server = await start();
    const answer = await send(server);
    expect([answer.status, answer.headers["content-type"], JSON.parse(answer.text).result]).toEqual([
      200,
      "application/json",
      "a",
    ]);
    expect(await send(server, {}, "", "GET")).toMatchObject({ status: 200, text: "" });
  });

  it("sends the chain's height in the x-block-height header", async () => {
    const server = await start();
    const { headers } = await send(server, { origin: "http://localhost:3000" });
    expect([headers["x-block-height"], headers["access-control-expose-headers"]]).toEqual(["7", "x-block-height"]);
  });

  it("requires a token if the port has a secret", async () => {
    const jwtSecret = randomBytes(32);
    const server = await start({ jwtSecret });
    const authorized = (claims = {}, secret = jwtSecret) => ({ authorization: `Bearer ${tokenOf(claims, secret)}` });
    expect(await send(server)).toMatchObject({ status: 401, text: "missing token\n" });
    expect((await send(server, authorized({}, randomBytes(32)))).status).toBe(401);
    expect((await send(server, authorized())).status).toBe(200);
    const refused = new WebSocket(`ws://127.0.0.1:${server.port}`);
    const [error] = await once(refused, "error");
    expect(error.message).toContain("401");
    const socket = await connect(server, authorized());
    socket.send(body);
    expect((await next(socket)).result).toBe("a");
    socket.terminate();
  });

  it("refuses oversized bodies, chunked or not, other content types than JSON, and DELETE", async () => {
    const server = await start({ limits: { maxBodyBytes: 100 } });
    const long = " ".repeat(101);
    expect((await send(server, {}, long)).status).toBe(413);
    expect((await send(server, { "transfer-encoding": "chunked" }, long)).status).toBe(413);
    expect((await send(server, { "content-type": "text/plain" })).status).toBe(415);
    expect((await send(server, {}, "", "DELETE")).status).toBe(405);
  });

  it("refuses a Host header that is neither local nor listed", async () => {
    const server = await start();
    for (const host of ["localhost:1", "127.0.0.1", "[::1]:8545"])
      expect((await send(server, { host })).status).toBe(200);
    expect(await send(server, { host: "evil.example" })).toMatchObject({ status: 403 });
    const named = await start({ access: { hosts: ["node.example"] } });
    expect((await send(named, { host: "node.example" })).status).toBe(200);
  });

  it("allows cross-origin reads from local and listed origins", async () => {
    const server = await start({ access: { origins: ["https://wallet.example"] } });
    const allowed = async (origin) =>
      (await send(server, { origin }, "", "OPTIONS")).headers["access-control-allow-origin"];
    expect(await allowed("https://wallet.example")).toBe("https://wallet.example");
    expect(await allowed("http://localhost:3000")).toBe("http://localhost:3000");
    expect(await allowed("https://localhost.evil.example")).toBeUndefined();
    expect(await allowed("https://evil.example")).toBeUndefined();
  });

  it("refuses a request with the status and message of the guard callback", async () => {
    const server = await start({ access: { guard: () => ({ status: 421, message: "no" }) } });
    expect(await send(server)).toMatchObject({ status: 421, text: "no\n" });
  });
});

describe("connections", () => {
  const head = "POST / HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n";
  const post = (method: string, more = "") => {
    const text = JSON.stringify({ jsonrpc: "2.0", id: 1, method });
    return `${head}${more}content-length: ${text.length}\r\n\r\n${text}`;
  };

  /** Sends the pieces one after the other. Returns everything that was received once it contains `end`. */
  async function talk({ port }, pieces: readonly string[], end: string): Promise<string> {
    const socket = connectTcp({ port, host: "127.0.0.1", noDelay: true });
    let text = "";
    socket.on("data", (data) => {
      text += data;
    });
    for (const piece of pieces) {
      socket.write(piece);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    await expect.poll(() => text).toContain(end);
    socket.destroy();
    return text.replace(/^date:.*$/gim, "date");
  }

  it("get the same answer whether a request comes whole or in pieces", async () => {
    const server = await start();
    const whole = await talk(server, [post("a")], '"a"}');
    expect(whole).toMatch(/^HTTP\/1.1 200 OK\r\n/);
    expect(whole).toContain("\r\nx-block-height: 7\r\n");
    for (const at of [1, 30, 140])
      expect(await talk(server, [post("a").slice(0, at), post("a").slice(at)], '"a"}')).toBe(whole);
  });

  it("answer pipelined requests in order", async () => {
    const handle = async (method) => {
      if (method === "slow") await new Promise((resolve) => setTimeout(resolve, 100));
      return method;
    };
    const server = await start({ handle });
    const results = (text: string) => Array.from(text.matchAll(/"result":"(\w+)"/g), ([, result]) => result);
    expect(results(await talk(server, [post("a") + post("b"), post("c")], '"c"}'))).toEqual(["a", "b", "c"]);
    expect(results(await talk(server, [post("a"), post("slow"), post("b"), post("c")], '"c"}'))).toEqual([
      "a",
      "slow",
      "b",
      "c",
    ]);
  });

  it("get 400 for conflicting length headers or a NUL in a header name", async () => {
    const server = await start();
    await talk(server, [post("a", "content-length: 1\r\n")], "400 Bad Request");
    await talk(server, [post("a", "transfer-encoding: chunked\r\n")], "400 Bad Request");
    await talk(server, [post("a").replace("host", "h\x00st")], "400 Bad Request");
  });

  it("end when idle, and when their client disconnects", async () => {
    for (const text of ["", post("a")]) {
      const server = await start({ limits: text ? { httpIdleTimeoutMs: 50 } : { httpTimeoutMs: 50 } });
      const socket = connectTcp({ port: server.port, host: "127.0.0.1" });
      if (text) socket.write(text);
      await once(socket.resume(), "close");
    }
    const other = await start();
    const socket = connectTcp({ port: other.port, host: "127.0.0.1", allowHalfOpen: true });
    socket.write(post("a"));
    await once(socket, "data");
    await once(socket.end(), "close");
  });
});

describe("WebSockets", () => {
  it("answer in the order of the requests", async () => {
    const server = await start({
      handle: async (method) => {
        if (method === "slow") await new Promise((resolve) => setImmediate(resolve));
        return method;
      },
    });
    const socket = await connect(server);
    const answers: string[] = [];
    const all = new Promise<void>((resolve) => {
      socket.on("message", (data) => {
        answers.push(JSON.parse(String(data)).result);
        if (answers.length === 100) resolve();
      });
    });
    const methods = Array.from({ length: 100 }, (_, i) => (i % 3 === 0 ? "slow" : `m${i}`));
    for (const method of methods) socket.send(JSON.stringify({ jsonrpc: "2.0", id: 1, method }));
    await all;
    expect(answers).toEqual(methods);
    socket.terminate();
  });

  it("refuse foreign origins, and accept local ones", async () => {
    const server = await start();
    const refused = new WebSocket(`ws://127.0.0.1:${server.port}`, { origin: "https://evil.example" });
    const [error] = await once(refused, "error");
    expect(error.message).toContain("403");
    const socket = await connect(server, { origin: "http://localhost:3000" });
    socket.terminate();
  });

  it("close on clients that answer no ping", async () => {
    const server = await start({ limits: { pingIntervalMs: 20 } });
    const silent = new WebSocket(`ws://127.0.0.1:${server.port}`, { autoPong: false });
    await once(silent, "close");
  });

  it("tell clients to reconnect when the server stops, and do not wait for unresponsive ones", async () => {
    const server = await start();
    const [polite, silent] = [await connect(server), await connect(server)];
    silent.pause();
    const closed = once(polite, "close");
    await server.close();
    // Clients would take the codes 1000 and 1001 for the regular end of a feed.
    expect((await closed)[0]).toBe(1012);
    silent.terminate();
  });

  it("disconnect clients that do not read their messages", async () => {
    let client: { send(text: string): boolean } | undefined;
    const server = await start({
      limits: { maxUnreadBytes: 1_000_000 },
      handle: (_method, _params, given) => {
        client = given;
      },
    });
    const socket = await connect(server);
    socket.send(body);
    await next(socket);
    socket.pause();
    const text = "x".repeat(1_000_000);
    let sent = 0;
    while (client?.send(text)) expect(++sent).toBeLessThan(1_000);
    expect(client?.send("more")).toBe(false);
    socket.terminate();
  });
});

describe("clients that do not read their answers", () => {
  const large = "x".repeat(8_000_000);

  it("are disconnected, oldest first, when the backlog exceeds its limit", async () => {
    const server = await start({ limits: { backlogBytes: 20_000_000 }, handle: () => large });
    const closed: number[] = [];
    const silent: IncomingMessage[] = [];
    for (const i of [0, 1, 2]) {
      const sent = request({ port: server.port, method: "POST", headers: { "content-type": "application/json" } });
      sent.on("error", () => undefined).end(body);
      const [response] = (await once(sent, "response")) as [IncomingMessage];
      response.on("error", () => undefined).once("close", () => closed.push(i));
      silent.push(response);
    }
    // Read the answers to the end, which shows which of them was cut off.
    for (const response of silent) response.resume();
    await expect.poll(() => closed.length).toBe(3);
    expect(silent.map(({ complete }) => complete)).toEqual([false, true, true]);
    expect(server.backlog.bytes).toBe(0);
  });

  it("have their unanswered requests counted in the backlog", async () => {
    const release = new AbortController();
    const server = await start({ handle: () => once(release.signal, "abort").then(() => "done") as never });
    const long = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "a", params: [large.slice(0, 1_000_000)] });
    const socket = await connect(server);
    socket.send(long);
    const answers = [send(server, {}, long), next(socket)];
    await expect.poll(() => server.backlog.bytes).toBeGreaterThan(2_000_000);
    release.abort();
    await Promise.all(answers);
    await expect.poll(() => server.backlog.bytes).toBe(0);
  });

  it("cause no further answers to be computed on a WebSocket", async () => {
    let made = 0;
    const server = await start({
      handle: () => {
        made++;
        return large;
      },
    });
    const socket = await connect(server);
    socket.pause();
    for (let i = 0; i < 100; i++) socket.send(body);
    await expect.poll(() => server.backlog.bytes).toBeGreaterThan(8_000_000);
    expect(made).toBe(1);
    socket.terminate();
    await expect.poll(() => server.backlog.bytes).toBe(0);
  });
});
