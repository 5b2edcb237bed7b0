/**
 * Endless requests that cost a client a few bytes, but the server more. Real clients never send such floods, however
 * busy they are, so they must not be refused.
 */
import { connect } from "node:net";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ConnectionBudget, MemoryBudget } from "../../src/etcd/http2/budget.ts";
import { ConnectionLimiter, makeRoom } from "../../src/etcd/http2/connection-limiter.ts";
import { ControlFrameLimiter } from "../../src/etcd/http2/control-frame-limiter.ts";
import { GrowingBuffer } from "../../src/etcd/http2/growing-buffer.ts";
import { call, frame, goaway, preface, sendTo, settings } from "./frames.ts";
import { RawClient, type RunningServer, startServer } from "./testing.ts";

const calm = 11;
const maxKeptBytes = 32 * 1024 * 1024;
let server: RunningServer;
let client: RawClient;
beforeAll(async () => {
  server = await startServer({ limits: { maxKeptBytes } });
  client = server.client;
});
afterAll(() => server.stop());

const number = (value: number): Buffer => {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
};
const open = frame(1, 4, 1, call);
const endless = (flood: (at: number) => Buffer): Buffer[] => Array.from({ length: 40_000 }, (_, at) => flood(at));

describe("a flood of empty HTTP/2 frames", () => {
  it.each([
    ["empty data", [open], () => frame(0, 0, 1)],
    ["data that is padding alone", [open], () => frame(0, 8, 1, Buffer.from([3, 0, 0, 0]))],
    ["pings", [], () => frame(6, 0, 0, "12345678")],
    ["settings", [], () => frame(4, 0, 0)],
    ["acknowledgements", [], () => frame(4, 1, 0)],
    ["priorities", [], () => frame(2, 0, 3, Buffer.alloc(5))],
    ["WINDOW_UPDATE frames for the connection", [], () => frame(8, 0, 0, number(1))],
    ["WINDOW_UPDATE frames for a stream", [open], () => frame(8, 0, 1, number(1))],
    ["frames of no known type", [], () => frame(99, 0, 0)],
    [
      "resets of calls that were never answered",
      [],
      (at) => [frame(1, 4, at * 2 + 1, call), frame(3, 0, at * 2 + 1, number(8))],
    ],
    ["requests with only a :method header", [], (at) => frame(1, 5, at * 2 + 1, Buffer.from([0x82]))],
  ])("ends the connection: %s", async (_, before, flood) => {
    const frames = endless((at) => Buffer.concat([flood(at)].flat()));
    expect(goaway(await sendTo(server.port, preface, settings, ...before, ...frames))).toBe(calm);
    expect(await client.call("KV/Range", { key: Buffer.from("a") })).toHaveProperty("ok");
  });

  it("is tolerated at the slow rate of a long-lived client", () => {
    let now = 0;
    const allowance = new ControlFrameLimiter(() => now);
    for (; now < 100_000; now += 2) allowance.spend();
    const flood = () => {
      for (let count = 0; count < 20_000; count++) allowance.spend();
    };
    expect(flood).toThrow(expect.objectContaining({ code: calm }));
  });
});

it("a message that arrives byte by byte takes at most twice its size in memory", () => {
  const gathered = new GrowingBuffer();
  let max = 0;
  for (let at = 0; at < 100_000; at++) {
    gathered.add(Buffer.of(at & 255), 100_000);
    max = Math.max(max, gathered.sizeBytes / gathered.length);
  }
  expect([max <= 2, gathered.sizeBytes]).toEqual([true, 100_000]);
  expect(gathered.take()).toEqual(Buffer.from(Array.from({ length: 100_000 }, (_, at) => at & 255)));
});

describe("unread responses", () => {
  const ask = (stream: number): Buffer =>
    Buffer.concat([
      frame(1, 4, stream, call),
      frame(0, 1, stream, Buffer.from([0, 0, 0, 0, 5, 0x0a, 3, ...Buffer.from("big")])),
    ]);

  it("are buffered up to a limit, and other clients are served meanwhile", async () => {
    await client.answer("KV/Put", { key: Buffer.from("big"), value: Buffer.alloc(1_000_000) });
    const socket = connect(server.port, "127.0.0.1");
    const refused = new Promise((resolve) => {
      let received = Buffer.alloc(0);
      socket.on("data", (chunk) => {
        received = Buffer.concat([received, chunk]);
        if (received.includes("too much is kept for this client")) resolve(true);
      });
    });
    // The window admits 64 KiB of the first answer, and nothing of the others.
    socket.write(Buffer.concat([preface, settings, ...Array.from({ length: 40 }, (_, at) => ask(at * 2 + 1))]));
    expect(await refused).toBe(true);
    expect(await client.call("KV/Range", { key: Buffer.from("big") })).toHaveProperty("ok");
    socket.destroy();
  });

  it("share a budget: one client gets half, the next half of the rest, and a small one still fits", () => {
    const budget = new MemoryBudget(1000);
    const fill = () => {
      const account = new ConnectionBudget(budget);
      while (account.hasRoomFor(10)) account.charge(10);
      return account.usedBytes;
    };
    expect([fill(), fill(), fill()]).toEqual([500, 250, 120]);
    expect(new ConnectionBudget(budget).hasRoomFor(50)).toBe(true);
  });

  it("close the connections of clients that read nothing, once memory is short", () => {
    const budget = new MemoryBudget(1_000_000);
    const cut: string[] = [];
    const connection = (name: string, chargedBytes: number) => ({
      name,
      chargedBytes,
      transferredBytes: 0,
      destroy: () => cut.push(name),
    });
    const [reader, sleeper, small] = [
      connection("reader", 500_000),
      connection("sleeper", 500_000),
      connection("small", 100),
    ];
    const limiter = new ConnectionLimiter(new Set([reader, sleeper, small]), budget);
    const looks = (): void => {
      for (let look = 0; look < 2; look++) {
        limiter.check();
        reader.transferredBytes += 100_000;
      }
    };
    looks();
    expect(cut).toEqual([]);
    budget.usedBytes = 900_000;
    looks();
    limiter.stop();
    expect(cut).toEqual(["sleeper"]);
  });
});

it("when there are too many connections, the oldest idle one is closed", () => {
  const drained: string[] = [];
  const connection = (name: string, isIdle: boolean) => ({ isIdle, drain: () => drained.push(name) });
  const connections = new Set([connection("busy", false), connection("idle", true), connection("newer", true)]);
  expect([makeRoom(connections), drained, connections.size]).toEqual([true, ["idle"], 2]);
  expect(makeRoom(new Set([connection("busy", false)]))).toBe(false);
});

describe("a real client", () => {
  const once = (client: RawClient): Promise<void> =>
    new Promise((resolve, reject) => {
      const stream = client.stream("Lease/LeaseKeepAlive");
      stream.on("data", () => {
        stream.cancel();
        resolve();
      });
      stream.on("end", () => reject(new TypeError("the connection ended")));
      stream.write({ ID: "7" });
    });

  it("may open a new keep-alive stream for each of many lease renewals", async () => {
    await client.answer("Lease/LeaseGrant", { ID: "7", TTL: "1000" });
    // The HTTP/2 client of newer Node.js hangs up by itself after 1,000 frames for streams that it has cancelled, with
    // etcd too. So each connection stays below that.
    for (const own of [new RawClient(server.port), new RawClient(server.port)]) {
      onTestFinished(() => own.close());
      for (let round = 0; round < 9; round++) await Promise.all(Array.from({ length: 100 }, () => once(own)));
    }
  }, 60_000);

  it("may open 900 watch streams, and each gets its event", async () => {
    const streams = Array.from({ length: 900 }, () => client.stream("Watch/Watch"));
    const told = () => streams.map((stream) => new Promise((resolve) => stream.once("data", resolve)));
    const created = told();
    for (const stream of streams) stream.write({ createRequest: { key: Buffer.from("k") } });
    await Promise.all(created);
    const changed = told();
    await client.answer("KV/Put", { key: Buffer.from("k") });
    await Promise.all(changed);
    for (const stream of streams) stream.cancel();
  }, 60_000);

  it("cancels thousands of calls that it no longer waits for, and continues", async () => {
    const socket = connect(server.port, "127.0.0.1");
    const cancelled = Array.from({ length: 5000 }, (_, at) =>
      Buffer.concat([frame(1, 4, at * 2 + 1, call), frame(3, 0, at * 2 + 1, number(8))]),
    );
    socket.write(Buffer.concat([preface, settings, ...cancelled, frame(6, 0, 0, "goes on!")]));
    let received = Buffer.alloc(0);
    while (!received.includes("goes on!"))
      received = Buffer.concat([received, await new Promise((resolve) => socket.once("data", resolve))]);
    expect(goaway(received)).toBe(-1);
    socket.destroy();
  });
});
