/** A peer whose event loop is blocked. It runs in a thread, which blocks until the test lets it go on. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { setTimeout } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { afterEach, expect, it } from "vitest";
import { createEndpoint, type WireOptions } from "../src/index.ts";

const PEER = `
const { parentPort, workerData: { wire, options, port, gate } } = require("node:worker_threads");
import(wire).then(({ createEndpoint }) => {
  let secret = "old";
  const up = () => parentPort.postMessage("up");
  const endpoint = createEndpoint({ ...options, proof: { secrets: () => [secret] }, handlers: { up } });
  // On a busy machine a short turn would be late by chance, and signal with the old secret.
  endpoint.expectTurn(600_000);
  const peers = [{ id: "b", host: "127.0.0.1", port }];
  endpoint.setPeers(peers);
  parentPort.on("message", (next) => {
    if (next === "miss a turn") return endpoint.expectTurn(10);
    secret = next;
    endpoint.setPeers(peers);
    endpoint.expectTurn(10);
    Atomics.wait(gate, 0, 0);
    endpoint.send("b", Buffer.from("done"));
  });
});`;

const COMMON = { protocol: "test/1", cluster: "blue", busy: { everyMs: 20, maxMs: 50_000 } };
const stops: (() => Promise<unknown>)[] = [];
afterEach(() => Promise.all(stops.splice(0).map((stop) => stop())));

/** Starts `b` here and `a` in a thread. `seen` is what happens at `b`. */
async function pair(limits: WireOptions["limits"] = {}) {
  const seen: string[] = [];
  const secrets = ["old"];
  const b = createEndpoint({
    ...COMMON,
    id: "b",
    host: "127.0.0.1",
    proof: { secrets: () => secrets },
    limits,
    handlers: {
      up: (peer) => seen.push(`up ${peer}`),
      down: (peer) => seen.push(`down ${peer}`),
      busy: (peer) => seen.push(`busy ${peer}`),
      message: (peer, text) => seen.push(`${text} ${peer}`),
      refused: () => seen.push("refused"),
    },
  });
  await b.start();
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    b.accept(socket);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const wire = new URL("../dist/index.js", import.meta.url).href;
  const options = { ...COMMON, id: "a", listen: false, limits };
  const a = new Worker(PEER, {
    eval: true,
    workerData: { wire, options, port: (server.address() as AddressInfo).port, gate },
  });
  stops.push(
    () => a.terminate(),
    () => b.stop(),
    () => once(server.close(), "close"),
  );
  await once(a, "message");
  const goOn = () => {
    Atomics.store(gate, 0, 1);
    Atomics.notify(gate, 0);
  };
  const missTurn = () => a.postMessage("miss a turn");
  return {
    seen,
    secrets,
    sockets,
    missTurn,
    block: (secret = "old") => a.postMessage(secret),
    goOn,
    /** Makes the thread prove itself again. */
    async cutSignal() {
      await expect.poll(() => sockets.length).toBeGreaterThan(1);
      sockets[1]?.destroy();
    },
  };
}

it("a peer with a blocked event loop signals that it is busy, and outlasts the idle timeout", async () => {
  const { seen, missTurn, block, goOn } = await pair({ idleMs: 4500 });
  const signals = () => seen.filter((event) => event === "busy a").length;
  // Starting the thread that signals may take longer than the idle timeout, so the peer answers pings until then.
  missTurn();
  await expect.poll(signals).toBeGreaterThan(0);
  const before = signals();
  block();
  // They come at least 20 ms apart.
  await expect.poll(signals).toBeGreaterThan(before + 330);
  goOn();
  await expect.poll(() => seen).toContain("done a");
  expect(seen.filter((event) => event !== "busy a")).toEqual(["up a", "done a"]);
});

it("a peer with a blocked event loop reports that it is alive with the new secret after a rotation", async () => {
  const { seen, secrets, block, cutSignal } = await pair();
  secrets.splice(0, 1, "new");
  await cutSignal();
  block("new");
  await expect.poll(() => seen).toContain("busy a");
});

it("a peer signals that it is busy if it expects a turn sooner than it had announced", async () => {
  const { seen, sockets, block } = await pair();
  await expect.poll(() => sockets).toHaveLength(2);
  // Until the handshake is done, its end would bring a signal too.
  await setTimeout(500);
  block();
  await expect.poll(() => seen).toContain("busy a");
});

it("a busy signal with a wrong secret is refused", async () => {
  const { seen, secrets, missTurn, cutSignal } = await pair();
  secrets.splice(0, 1, "new");
  await cutSignal();
  missTurn();
  await expect.poll(() => seen).toContain("refused");
  expect(seen).not.toContain("busy a");
});

it("an idle peer connects for its signals before any turn is late", async () => {
  const { seen, sockets } = await pair();
  await expect.poll(() => sockets).toHaveLength(2);
  expect(seen).toEqual(["up a"]);
});

it("the option `busy` needs a module for a custom `connect`", () => {
  const connect = () => Promise.reject(new RangeError("not called"));
  expect(() => createEndpoint({ ...COMMON, id: "a", connect, handlers: {} })).toThrow(/a `connect` of its own/);
});
