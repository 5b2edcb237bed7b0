import { type ClientHttp2Stream, connect as connectHttp2, constants } from "node:http2";
import { connect, type Socket } from "node:net";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { decodeHuffman } from "../../src/etcd/http2/huffman.ts";
import { fragmentsOf } from "../../src/etcd/services/fragments.ts";
import { call, dataBytes, frame, goaway, preface, sendTo, settings } from "./frames.ts";
import { type RawClient, type RunningServer, startServer } from "./testing.ts";

let server: RunningServer;
let client: RawClient;
const sockets: Socket[] = [];

beforeAll(async () => {
  server = await startServer({ limits: { maxStreams: 20 } });
  client = server.client;
});
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy();
});
afterAll(() => server.stop());

const send = (...parts: Buffer[]): Promise<Buffer> => sendTo(server.port, ...parts);

describe("a client that breaks the protocol", () => {
  const rows: readonly (readonly [string, number, Buffer])[] = [
    ["a frame that is too long", 6, frame(0, 0, 1, Buffer.alloc(16_385))],
    ["DATA on an idle stream", 1, frame(0, 0, 5, "x")],
    ["data of stream 0", 1, frame(0, 0, 0, "x")],
    ["headers on an even stream", 1, frame(1, 4, 2, call)],
    ["CONTINUATION without HEADERS", 1, frame(9, 4, 1, call)],
    ["another frame in the middle of headers", 1, Buffer.concat([frame(1, 0, 1, call), frame(6, 0, 0, "12345678")])],
    [
      "headers that never end",
      11,
      Buffer.concat([frame(1, 0, 1, call), ...Array.from({ length: 20 }, () => frame(9, 0, 1))]),
    ],
    ["headers that cannot be read", 9, frame(1, 4, 1, Buffer.from([0xff, 0xff, 0xff, 0xff, 0xff, 0xff]))],
    ["padding longer than its frame", 1, frame(1, 12, 1, Buffer.from([200, 1, 2]))],
    ["a WINDOW_UPDATE of zero", 1, frame(8, 0, 0, Buffer.alloc(4))],
    ["a WINDOW_UPDATE that overflows the window", 3, frame(8, 0, 0, Buffer.from([0x7f, 0xff, 0xff, 0xff]))],
    ["a truncated SETTINGS parameter", 6, frame(4, 0, 0, "12345")],
    ["a ping of the wrong length", 6, frame(6, 0, 0, "1")],
    ["a PUSH_PROMISE", 1, frame(5, 0, 1, "1234")],
    [
      "DATA after END_STREAM",
      5,
      Buffer.concat([frame(1, 4, 1, call), frame(0, 1, 1, "\0\0\0\0\x03\n\x01a"), frame(0, 0, 1, "x")]),
    ],
  ];
  it.each(rows)("%s: the connection ends with code %i", async (_name, code, bytes) => {
    expect(goaway(await send(preface, settings, bytes))).toBe(code);
  });

  it("by changing its initial window size endlessly is disconnected", async () => {
    const window = (size: number): Buffer => {
      const row = Buffer.alloc(6);
      row.writeUInt16BE(4);
      row.writeUInt32BE(size, 2);
      return frame(4, 0, 0, row);
    };
    const open = Array.from({ length: 10 }, (_, at) => frame(1, 4, at * 2 + 1, call));
    const changes = Array.from({ length: 1200 }, (_, at) => window(60_000 + (at % 2)));
    expect(goaway(await send(preface, settings, ...open, ...changes))).toBe(11);
  });

  it("with random frames does not disturb other clients", async () => {
    let seed = 7;
    const random = (): number => {
      seed = (seed * 1_103_515_245 + 12_345) & 0x7fffffff;
      return seed / 0x7fffffff;
    };
    for (let round = 0; round < 60; round++) {
      const socket = connect(server.port, "127.0.0.1");
      sockets.push(socket);
      socket.on("error", () => undefined);
      const frames = Array.from({ length: 10 }, () =>
        frame(
          Math.floor(random() * 11),
          Math.floor(random() * 256),
          Math.floor(random() * 6),
          Buffer.from(Array.from({ length: Math.floor(random() * 40) }, () => Math.floor(random() * 256))),
        ),
      );
      socket.end(Buffer.concat([preface, settings, ...frames]));
      await new Promise((resolve) => socket.once("close", resolve).resume());
    }
    expect(await client.call("KV/Range", { key: Buffer.from("a") })).toHaveProperty("ok");
  });
});

describe("Node's own HTTP/2 client", () => {
  /** Makes one call by hand. Resolves with its HTTP status, gRPC status and message. */
  function request(
    fields: Record<string, string>,
    body?: Buffer,
    settings = {},
  ): Promise<{ status: number; grpc: string | undefined; message: string }> {
    const session = connectHttp2(`http://127.0.0.1:${server.port}`, { settings });
    const stream: ClientHttp2Stream = session.request({ [constants.HTTP2_HEADER_METHOD]: "POST", ...fields });
    stream.end(body);
    const seen = { status: 0, grpc: undefined as string | undefined, message: "" };
    const note = (fields: Record<string, unknown>): void => {
      seen.status = Number(fields[":status"] ?? seen.status);
      if (fields["grpc-status"] !== undefined) seen.grpc = String(fields["grpc-status"]);
      seen.message = String(fields["grpc-message"] ?? seen.message);
    };
    stream.on("response", note).on("trailers", note).resume();
    return new Promise((resolve, reject) => {
      stream.on("error", reject);
      stream.on("close", () => {
        session.close();
        resolve(seen);
      });
    });
  }
  const grpc = { "content-type": "application/grpc", ":path": "/etcdserverpb.KV/Range" };

  it("gets HTTP responses to requests that are not gRPC", async () => {
    expect(await request({ ":path": "/x" })).toMatchObject({ status: 405 });
    expect(await request({ ":path": "/x", ":method": "GET" })).toMatchObject({ status: 404 });
    expect(await request({ ":path": "/version", ":method": "GET" })).toMatchObject({ status: 200 });
    expect(await request({ ...grpc, long: "x".repeat(15_000), longer: "y".repeat(3000) })).toMatchObject({
      status: 431,
    });
  });

  it.each([0, 4095])("gets responses if it limits its header table to %i bytes", async (headerTableSize) => {
    const range = Buffer.from("\0\0\0\0\x03\n\x01a");
    const version = { ":path": "/version", ":method": "GET" };
    expect(await request(grpc, range, { headerTableSize })).toMatchObject({ grpc: "0" });
    expect(await request(version, undefined, { headerTableSize })).toMatchObject({ status: 200 });
  });

  it("gets gRPC responses to gRPC requests", async () => {
    expect(await request({ ...grpc, ":path": "/no.Service/Method" })).toMatchObject({ grpc: "12" });
    expect(await request(grpc)).toMatchObject({ grpc: "13" });
    expect(await request(grpc, Buffer.from([0, 0, 0, 0, 9, 1]))).toMatchObject({ grpc: "13" });
    expect(await request(grpc, Buffer.from([1, 0, 0, 0, 0]))).toMatchObject({ grpc: "12" });
    expect(await request(grpc, Buffer.from([0, 0x7f, 0xff, 0xff, 0xff]))).toMatchObject({ grpc: "8" });
    expect(await request(grpc, Buffer.from([0, 0, 0, 0, 2, 0x0a, 0x7f]))).toMatchObject({ grpc: "13" });
    expect(await request(grpc, Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x61]))).toMatchObject({ status: 200, grpc: "0" });
  });

  it("receives the stream limit in SETTINGS_MAX_CONCURRENT_STREAMS", async () => {
    const session = connectHttp2(`http://127.0.0.1:${server.port}`);
    await new Promise<void>((resolve) => session.once("remoteSettings", () => resolve()));
    expect(session.remoteSettings.maxConcurrentStreams).toBe(20);
    session.destroy();
  });
});

describe("large answers", () => {
  it("arrive intact through flow-control windows far smaller than the response", async () => {
    for (let at = 0; at < 40; at++)
      await client.answer("KV/Put", { key: Buffer.from(`big/${at}`), value: Buffer.alloc(200_000, at) });
    const { kvs } = await client.answer<{ kvs: { value: Buffer }[] }>("KV/Range", {
      key: Buffer.from("big/"),
      rangeEnd: Buffer.from("big0"),
    });
    expect(kvs.length).toBe(40);
    expect(kvs.every(({ value }) => value.length === 200_000 && value.every((byte) => byte === value[0]))).toBe(true);
  });

  it("never exceed the connection's flow-control window, even if the stream's is larger", async () => {
    await client.answer("KV/Put", { key: Buffer.from("wide"), value: Buffer.alloc(200_000) });
    const wideCalls = frame(4, 0, 0, Buffer.from([0, 4, 0x7f, 0xff, 0xff, 0xff]));
    const ask = frame(0, 1, 1, Buffer.from([0, 0, 0, 0, 6, 0x0a, 4, ...Buffer.from("wide")]));
    const socket = connect(server.port, "127.0.0.1");
    sockets.push(socket);
    let received = Buffer.alloc(0);
    const seen = new Promise<void>((resolve) => {
      socket.on("data", (chunk: Buffer) => {
        received = Buffer.concat([received, chunk]);
        // The answer to the ping arrives after everything that the windows admit.
        if (received.includes("answered")) resolve();
      });
    });
    socket.write(Buffer.concat([preface, wideCalls, frame(1, 4, 1, call), ask]));
    while (dataBytes(received) < 65_535) await new Promise((resolve) => socket.once("data", resolve));
    socket.write(frame(6, 0, 0, "answered"));
    await seen;
    expect(dataBytes(received)).toBe(65_535);
  });

  it("of a watch wait for a reader that stopped reading, and nothing is lost", async () => {
    const stream = client.stream("Watch/Watch");
    stream.write({ createRequest: { key: Buffer.from("slow") } });
    await new Promise((resolve) => stream.once("data", resolve));
    stream.pause();
    for (let at = 0; at < 60; at++)
      await client.answer("KV/Put", { key: Buffer.from("slow"), value: Buffer.alloc(200_000, at) });
    const seen: number[] = [];
    const done = new Promise<void>((resolve) => {
      stream.on("data", ({ events }: { events: { kv: { value: Buffer } }[] }) => {
        for (const { kv } of events) seen.push(kv.value[0]!);
        if (seen.length >= 60) resolve();
      });
    });
    stream.resume();
    await done;
    expect(seen).toEqual(Array.from({ length: 60 }, (_, at) => at));
    stream.cancel();
  });

  it("of a watch are split into fragments if the client sets `fragment`", () => {
    const events = Array.from({ length: 10 }, (_, at) => ({ kv: { key: `${at}`, value: Buffer.alloc(400) } }));
    const parts = Array.from(fragmentsOf(events, 1200), (part) => part?.events ?? []);
    expect(parts.map((part) => part.length)).toEqual([2, 2, 2, 2, 2]);
    expect(parts.flat()).toEqual(events);
    expect([...fragmentsOf([{ kv: { key: "", value: Buffer.alloc(9999) } }], 1200)].length).toBe(1);
  });
});

describe("a watch's stream", () => {
  it("assigns watch ids, refuses a duplicate id, cancels watches, and reports progress", async () => {
    const stream = client.stream("Watch/Watch");
    const answers: Record<string, unknown>[] = [];
    let waiting = (): void => {};
    stream.on("data", (answer) => {
      answers.push(answer);
      waiting();
    });
    const next = async (): Promise<Record<string, unknown>> => {
      while (answers.length === 0)
        await new Promise<void>((resolve) => {
          waiting = resolve;
        });
      return answers.shift()!;
    };
    stream.write({ createRequest: { key: Buffer.from("a") } });
    expect(await next()).toMatchObject({ watchId: "0", created: true, canceled: false });
    stream.write({ createRequest: { key: Buffer.from("a"), watchId: 7 } });
    expect(await next()).toMatchObject({ watchId: "7", created: true });
    stream.write({ createRequest: { key: Buffer.from("a"), watchId: 7 } });
    expect(await next()).toMatchObject({ watchId: "-1", created: true, canceled: true });
    stream.write({ createRequest: { key: Buffer.from("b"), rangeEnd: Buffer.from("a") } });
    expect(await next()).toMatchObject({ watchId: "-1", canceled: true });
    stream.write({ progressRequest: {} });
    expect(await next()).toMatchObject({ watchId: "-1", created: false, events: [] });
    stream.write({ cancelRequest: { watchId: 7 } });
    expect(await next()).toMatchObject({ watchId: "7", canceled: true });
    // A client may close its side when it has no more requests. It is still told of changes.
    stream.end();
    await client.answer("KV/Put", { key: Buffer.from("a") });
    expect(await next()).toMatchObject({ watchId: "0", events: [{ kv: { key: Buffer.from("a") } }] });
    stream.cancel();
    await expect.poll(() => server.kv.status().watchers).toBe(0);
  });
});

describe("the Huffman code", () => {
  it("reads the examples of RFC 7541, appendix C", () => {
    const read = (hex: string): string => decodeHuffman(Buffer.from(hex, "hex"));
    expect(read("f1e3c2e5f23a6ba0ab90f4ff")).toBe("www.example.com");
    expect(read("a8eb10649cbf")).toBe("no-cache");
    expect(read("9d29ad171863c78f0b97c8e9ae82ae43d3")).toBe("https://www.example.com");
    expect(() => read("ffffffff")).toThrow("holds the end");
    expect(() => read("0000")).toThrow("badly padded");
  });
});
