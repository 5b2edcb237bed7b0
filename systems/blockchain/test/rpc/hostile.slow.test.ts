/** Malicious clients of JSON-RPC, over real sockets. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { request } from "node:http";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { silentLogger } from "@coracle/pod";
import { describe, expect, it, onTestFinished } from "vitest";
import { openAccess } from "../../src/rpc/server/access.ts";
import { type RpcServerOptions, startRpcServer } from "../../src/rpc/server/server.ts";
import { newTempDir } from "../support/temp-dir.ts";

interface Served {
  readonly port: number;
  readonly calls: string[];
  readonly authorization: string;
  ask(body: string, more?: { readonly path?: string; readonly authorization?: string }): Promise<Response>;
}

/** Answers each method, and each path of REST, with its name; `stuck` waits until its caller hangs up. */
async function serve(more: Partial<RpcServerOptions> = {}): Promise<Served> {
  const dir = await newTempDir();
  const access = await openAccess(join(dir, ".cookie"), "ann", "pass:word");
  const calls: string[] = [];
  const invoke = async (method: string, _params: unknown, { signal }: { readonly signal: AbortSignal }) => {
    calls.push(method);
    if (method === "stuck" && !signal.aborted) await once(signal, "abort");
    return method;
  };
  const rest = async (path: string, _question: Buffer, signal: AbortSignal) => ({
    status: 200,
    type: "text/plain",
    body: await invoke(path.replace("/rest/", ""), [], { signal }),
  });
  const rpc = await startRpcServer({ host: "127.0.0.1", port: 0, access, invoke, rest, logger: silentLogger, ...more });
  onTestFinished(async () => {
    await rpc.stop();
    await access.close();
  });
  const own = `Basic ${Buffer.from(await readFile(join(dir, ".cookie"), "utf8")).toString("base64")}`;
  return {
    port: rpc.port,
    calls,
    authorization: own,
    ask: (body, { path = "/", authorization = own } = {}) =>
      fetch(`http://127.0.0.1:${rpc.port}${path}`, { method: "POST", body, headers: { authorization } }),
  };
}

const basic = (credentials: string): string => `Basic ${Buffer.from(credentials).toString("base64")}`;
const call = (method: string): string => JSON.stringify({ jsonrpc: "2.0", id: 1, method });

async function dial({ port }: Served, text = ""): Promise<Socket> {
  const socket = connect(port, "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  socket.on("error", () => undefined);
  await once(socket, "connect");
  socket.write(text);
  return socket;
}

describe("JSON-RPC", () => {
  it("answers 401 and runs nothing for wrong credentials", async () => {
    const server = await serve();
    const wrong = [
      "",
      "Basic",
      "Basic !!!",
      basic("ann:"),
      basic("ann:pass"),
      basic("ann:pass:wor"),
      basic("ANN:pass:word"),
    ];
    const others = [
      "Bearer ann:pass:word",
      basic("__cookie__:"),
      basic("a".repeat(10_000)),
      `${server.authorization}AA==`,
    ];
    for (const authorization of [...wrong, ...others]) {
      const response = await server.ask(call("getblockcount"), { authorization });
      expect([authorization, response.status]).toEqual([authorization, 401]);
      expect(await response.text()).toBe("");
    }
    expect(server.calls).toEqual([]);
    expect((await server.ask(call("a"), { authorization: basic("ann:pass:word") })).status).toBe(200);
  });

  it.each(["//", "/wallet/%", "/wallet/%ff", "/wallet/a/b", "/wallet/../x", "/x", "/wallet", "/%2f", "*"])(
    "answers 400 or 404 for the path %s",
    async (path) => {
      const server = await serve();
      const body = call("a");
      const head = `POST ${path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nAuthorization: ${server.authorization}\r\n`;
      const socket = await dial(server, `${head}Content-Length: ${body.length}\r\n\r\n${body}`);
      let answer = "";
      for await (const chunk of socket) answer += chunk;
      expect(answer).toMatch(/^HTTP\/1.1 (400|404) /);
      expect(server.calls).toEqual([]);
    },
  );

  it("refuses an oversized body by its Content-Length, and a batch of more than 1,000 calls", async () => {
    const server = await serve();
    const large = "x".repeat(10 * 1024 * 1024 + 1);
    // The server doesn't read the rest of the body, so the client may lose the connection before it gets the answer.
    const status = await server.ask(large).then(
      (response) => response.status,
      () => 413,
    );
    expect(status).toBe(413);
    const head = `POST / HTTP/1.1\r\nHost: x\r\nAuthorization: ${server.authorization}\r\nContent-Length: 99999999\r\n\r\n`;
    const [answer] = (await once(await dial(server, head), "data")) as [Buffer];
    expect(answer.toString()).toMatch(/^HTTP\/1.1 413 /);
    expect((await server.ask(`[${Array(1001).fill(call("a")).join(",")}]`)).status).toBe(400);
    expect(server.calls).toEqual([]);
    const batch = await server.ask(`[${Array(1000).fill(call("a")).join(",")}]`);
    expect(((await batch.json()) as unknown[]).length).toBe(1000);
  });

  it("refuses deep nesting, and keeps serving", async () => {
    const server = await serve();
    for (const [body, status, message] of [
      ["[".repeat(100_000), 500, "at most 512 levels"],
      [`{"a":`.repeat(50_000), 500, "at most 512 levels"],
      ["[[[[]]]]", 200, "Invalid Request object"],
      ["null", 400, "Invalid Request object"],
      ['"x"', 400, "Invalid Request object"],
      ["\u0000", 500, "Parse error"],
      ["", 500, "Parse error"],
    ] as const) {
      const response = await server.ask(body);
      expect([response.status, await response.text()]).toEqual([status, expect.stringContaining(message)]);
    }
    expect(await (await server.ask(call("a"))).json()).toMatchObject({ result: "a" });
  });

  it("refuses calls beyond the concurrency limit, and frees the slot of a caller that disconnects", async () => {
    const server = await serve();
    const abort = new AbortController();
    const { signal } = abort;
    const init = { method: "POST", body: call("stuck"), headers: { authorization: server.authorization }, signal };
    const stuck = Array.from({ length: 64 }, () =>
      fetch(`http://127.0.0.1:${server.port}/`, init).catch(() => undefined),
    );
    await expect.poll(() => server.calls.length, { timeout: 15_000 }).toBe(64);
    expect((await server.ask(call("a"))).status).toBe(503);
    abort.abort();
    await Promise.all(stuck);
    await expect.poll(async () => (await server.ask(call("a"))).status, { timeout: 15_000 }).toBe(200);
  });

  it("does not let unauthenticated REST requests take its slots", async () => {
    const server = await serve();
    const abort = new AbortController();
    const ask = (path: string) => fetch(`http://127.0.0.1:${server.port}/rest/${path}`, { signal: abort.signal });
    const stuck = Array.from({ length: 32 }, () => ask("stuck").catch(() => undefined));
    await expect.poll(() => server.calls.length, { timeout: 15_000 }).toBe(32);
    const more = Array.from({ length: 40 }, async () => (await ask("stuck")).status);
    expect(new Set(await Promise.all(more))).toEqual(new Set([503]));
    expect((await server.ask(call("a"))).status).toBe(200);
    abort.abort();
    await Promise.all(stuck);
  });

  it("serves authenticated callers, however many REST clients stay connected", async () => {
    const server = await serve();
    const keptAlive = (head: string) => `${head} HTTP/1.1\r\nHost: x\r\n`;
    const body = call("a");
    const own = await dial(
      server,
      `${keptAlive("POST /")}Authorization: ${server.authorization}\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
    await once(own, "data");
    const readers: Socket[] = [];
    for (let i = 0; i < 128; i++) {
      readers.push(await dial(server, `${keptAlive("GET /rest/a")}\r\n`));
      await once(readers[i] as Socket, "data");
    }
    // The last reader took the place of the first, not that of the caller with the password.
    await expect.poll(() => readers.findIndex(({ readableEnded, destroyed }) => !readableEnded && !destroyed)).toBe(1);
    expect((await server.ask(call("a"))).status).toBe(200);
    own.write(`${keptAlive("GET /x")}\r\n`);
    const [answer] = (await once(own, "data")) as [Buffer];
    expect(answer.toString()).toMatch(/^HTTP\/1.1 404 /);
  });

  it("disconnects the slowest reader when unread responses exceed their limit, and completes the next", async () => {
    const result = Array(300).fill("x".repeat(100_000));
    const server = await serve({ invoke: async () => result, maxAnswerBytes: 31_000_000 });
    const body = call("a");
    const asking = `POST / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nAuthorization: ${server.authorization}\r\n`;
    const slow: Socket[] = [];
    for (const _ of [1, 2]) {
      slow.push(await dial(server, `${asking}Content-Length: ${body.length}\r\n\r\n${body}`));
      await once(slow.at(-1) as Socket, "readable");
    }
    expect((await (await server.ask(body)).text()).length).toBeGreaterThan(30_000_000);
    const isWhole = (socket: Socket) =>
      socket
        .reduce((sum, chunk) => sum + chunk.length, 0)
        .then(
          (bytes) => bytes > 30_000_000,
          () => false,
        );
    expect(await Promise.all(slow.map(isWhole))).toEqual([false, true]);
  });

  it("serves others while many clients stall in the middle of a request (Slowloris)", async () => {
    const server = await serve();
    for (let i = 0; i < 100; i++) await dial(server, "POST / HTTP/1.1\r\nHost: x\r\nAuthor");
    expect((await server.ask(call("a"))).status).toBe(200);
  });

  it("refuses cross-origin and DNS-rebinding requests from browsers, but takes any Host from programs", async () => {
    const server = await serve();
    const ask = async (headers) => {
      const { authorization } = server;
      const options = { port: server.port, method: "POST", headers: { authorization, ...headers } };
      const asked = request({ host: "127.0.0.1", ...options }).end(call("getblockcount"));
      const [response] = await once(asked, "response");
      response.resume();
      return response.statusCode;
    };
    const strange = `strange.example:${server.port}`;
    expect(await ask({ origin: "https://strange.example" })).toBe(403);
    expect(await ask({ host: strange, origin: `http://${strange}` })).toBe(421);
    expect(server.calls).toEqual([]);
    expect(await ask({ host: strange, "content-type": "text/plain" })).toBe(200);
  });
});
