/** Tests the official JavaScript client: exec, and port-forward in its own WebSocket dialect. */
import { EventEmitter, once } from "node:events";
import { type AddressInfo, createServer, type Server } from "node:net";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { Exec, KubeConfig, PortForward, type V1Status } from "@kubernetes/client-node";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { WebSocket } from "ws";
import { commandOverWebSocket } from "../../src/streams/websocket/command.ts";
import { startKubectlServer } from "./kubectl-server.ts";

let api: { url: string; stop(): Promise<void> };
let echo: Server;
const config = new KubeConfig();

beforeAll(async () => {
  api = await startKubectlServer();
  config.loadFromClusterAndUser({ name: "test", server: api.url, skipTLSVerify: true }, { name: "me" });
  echo = createServer((socket) => socket.on("error", () => {}).pipe(socket));
  echo.listen(0, "127.0.0.1");
  await once(echo, "listening");
});

afterAll(async () => {
  echo?.close();
  await api?.stop();
});

test("the JavaScript client's exec carries stdin, stdout, stderr and the exit code", async () => {
  const [stdout, stderr, stdin] = [new PassThrough(), new PassThrough(), new PassThrough()];
  const output = text(stdout);
  const errors = text(stderr);
  const script = "cat; echo oops >&2; exit 4";
  const status = new Promise<V1Status>((resolve) => {
    void new Exec(config).exec("default", "shell", "main", ["sh", "-c", script], stdout, stderr, stdin, false, resolve);
  });
  stdin.end("typed");
  expect((await status).details?.causes).toEqual([{ reason: "ExitCode", message: "4" }]);
  expect(await output).toBe("typed");
  expect(await errors).toBe("oops\n");
});

test("the JavaScript client's port-forward carries data both ways", async () => {
  const input = new PassThrough();
  const output = new PassThrough();
  const errors = new PassThrough();
  const port = (echo.address() as AddressInfo).port;
  const socket = await new PortForward(config).portForward("default", "shell", [port], output, errors, input);
  input.write("around and back");
  let received = "";
  output.on("data", (chunk) => {
    received += chunk;
  });
  await vi.waitFor(() => expect(received).toBe("around and back"), { timeout: 30_000 });
  if (typeof socket !== "function") socket.close();
});

test("exec over WebSocket ignores input that follows the end of stdin", async () => {
  const stdin = new PassThrough();
  const kubelet = { exec: async () => ({ stdin, stdout: new PassThrough(), exitCode: Promise.resolve(0) }) };
  const socket = Object.assign(new EventEmitter(), { send() {}, close() {}, pause() {}, resume() {} });
  await commandOverWebSocket(
    { kubelet, request: { headers: {} }, query: new URLSearchParams("stdin=true") },
    async () => socket,
  );
  for (const message of ["\0early", "\xff\0", "\0late"]) socket.emit("message", Buffer.from(message, "latin1"));
  await setImmediate();
  expect([String(stdin.read()), stdin.writableEnded]).toEqual(["early", true]);
});

test.each([
  ["answers a ping", true],
  ["does not answer pings", false],
])("exec over WebSocket pings before any output, which then reaches a client that %s", async (_, autoPong) => {
  const url = `${api.url}/api/v1/namespaces/default/pods/shell/exec?stdout=true&command=echo&command=early`;
  const socket = new WebSocket(url, "v5.channel.k8s.io", { autoPong });
  const received: string[] = [];
  socket.once("ping", () => socket.on("message", (message) => received.push(String(message))));
  await once(socket, "close");
  expect(received).toEqual(["\x01", "\x01early\n", expect.stringContaining("Success")]);
});
