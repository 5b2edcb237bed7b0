import { getEventListeners, once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect, it, onTestFinished } from "vitest";
import { encodeRequest, jsonRpc } from "../src/json-rpc.ts";

async function serve(answer: (response: ServerResponse, request: IncomingMessage) => unknown): Promise<string> {
  const server = createServer((request, response) => answer(response, request)).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const echo = () =>
  serve(async (response, request) =>
    response.end(JSON.stringify({ result: [JSON.parse(await text(request)), request.headers.authorization] })),
  );

it("a call sends the URL's credentials as Basic auth, and leaves no listener on the signal", async () => {
  const { signal } = new AbortController();
  expect(await jsonRpc(`http://me:p%40ss@${await echo()}`).call("add", [1], signal)).toEqual([
    { jsonrpc: "2.0", id: 1, method: "add", params: [1] },
    `Basic ${btoa("me:p@ss")}`,
  ]);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

it("a percent sign in the URL's password that escapes nothing is sent as it is", async () => {
  const [, authorization] = await jsonRpc(`http://me:100%@${await echo()}`).call("add");
  expect(authorization).toBe(`Basic ${btoa("me:100%")}`);
});

it("a request body can be sent as a stream", async () => {
  const client = jsonRpc(`http://${await echo()}`, { headers: { authorization: "Bearer t" } });
  const { result } = await client.send(new Blob([encodeRequest("add")]).stream());
  expect(result).toMatchObject([{ method: "add" }, "Bearer t"]);
});

it.each([
  [500, '{"result":null,"error":{"code":-5,"message":"no"}}', { code: "refused", rpcCode: -5, message: "no" }],
  [200, '{"error":"no"}', { code: "refused", rpcCode: 0, message: "no" }],
  [200, "null", { code: "invalid" }],
  [200, "{}", { code: "invalid" }],
  [401, "who?\n", { code: "invalid", body: "who?", message: "HTTP status 401 without JSON" }],
])("a call rejects on HTTP status %i with %j", async (status, body, error) => {
  const host = await serve((response) => response.writeHead(status).end(body));
  await expect(jsonRpc(`http://${host}`).call("m")).rejects.toMatchObject({ status, ...error });
});

it("the client limits a response's size after decompression", async () => {
  const body = JSON.stringify({ result: "x".repeat(10_000) });
  const host = await serve((response) => response.setHeader("content-encoding", "gzip").end(gzipSync(body)));
  const call = (maxResponseBytes: number) => jsonRpc(`http://${host}`, { maxResponseBytes }).call("m");
  expect(await call(body.length)).toHaveLength(10_000);
  await expect(call(body.length - 1)).rejects.toMatchObject({ code: "too-large" });
});

it("a call times out if the response body never ends", async () => {
  const call = jsonRpc(`http://${await serve((response) => response.write("{"))}`, { timeoutMs: 50 }).call("m");
  await expect(call).rejects.toMatchObject({ code: "unreachable", message: "no answer within 0.05 s" });
});

it("a call rejects with the reason of an aborted signal", async () => {
  const stop = new AbortController();
  const host = await serve(() => stop.abort("stopped"));
  await expect(jsonRpc(`http://${host}`).call("m", [], stop.signal)).rejects.toBe("stopped");
});

it("the client follows no redirect, and keeps the URL out of the error message", async () => {
  const location = `http://${await echo()}`;
  const host = await serve((response) => response.writeHead(307, { location }).end());
  const call = jsonRpc(`http://me:secret@${host}/secret`).call("m");
  await expect(call).rejects.toMatchObject({ code: "unreachable", message: "unexpected redirect" });
});

it.each([
  ["ends before its length", "200 OK\r\ncontent-length: 99\r\n\r\n{}", true],
  ["has no length, and never ends", '200 OK\r\n\r\n{"result":1}', false],
  ["is not the gzip that it claims to be", "200 OK\r\ncontent-encoding: gzip\r\ncontent-length: 4\r\n\r\nnull", false],
  ["switches protocols", "101 Switching\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n", false],
])("a call rejects as unreachable if the response %s", async (_, raw, closes) => {
  const host = await serve(({ socket }) => socket[closes ? "end" : "write"](`HTTP/1.1 ${raw}`));
  await expect(jsonRpc(`http://${host}`, { timeoutMs: 200 }).call("m")).rejects.toMatchObject({ code: "unreachable" });
});

it("calls in a row share a connection", async () => {
  const host = await serve((response) => response.end(JSON.stringify({ result: response.socket.remotePort })));
  expect(await jsonRpc(`http://${host}`).call("m")).toBe(await jsonRpc(`http://${host}`).call("m"));
});

it("an early response is returned, and the rest of the request's stream is cancelled", async () => {
  const host = await serve((response) => response.writeHead(413).end('{"error":"too large"}'));
  let isCancelled = false;
  const body = new ReadableStream({
    pull: (stream) => stream.enqueue(new Uint8Array(1 << 16)),
    cancel() {
      isCancelled = true;
    },
  });
  expect(await jsonRpc(`http://${host}`).send(body)).toMatchObject({ status: 413, error: { message: "too large" } });
  await expect.poll(() => isCancelled).toBe(true);
});

it("a call rejects with the reason why its request's stream failed", async () => {
  const body = new ReadableStream({ pull: (stream) => stream.error(new Error("disk failed")) });
  await expect(jsonRpc(`http://${await serve(() => {})}`).send(body)).rejects.toThrow("disk failed");
});

it("a header with a Latin-1 character arrives unchanged", async () => {
  const [, authorization] = await jsonRpc(`http://${await echo()}`, { headers: { authorization: "Bearer ä" } }).call(
    "m",
  );
  expect(authorization).toBe("Bearer ä");
});
