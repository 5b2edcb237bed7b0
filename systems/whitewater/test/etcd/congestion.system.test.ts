/**
 * What waits because much is on its way to a client must go on when that was sent. Node.js emits no `drain` when the
 * kernel takes everything at once, as this socket always does.
 */
import { Duplex } from "node:stream";
import { expect, it } from "vitest";
import { MemoryBudget } from "../../src/etcd/http2/budget.ts";
import type { Call } from "../../src/etcd/http2/call.ts";
import { Connection } from "../../src/etcd/http2/connection.ts";
import { defaultLimits } from "../../src/etcd/http2/limits.ts";
import { call as callHeaders, dataBytes, frame, preface } from "./frames.ts";

const mebibyte = 1024 * 1024;
/** As wide as they may be, so that the client has no reason to send anything later. */
const wideWindows = Buffer.concat([
  frame(4, 0, 0, Buffer.from([0, 4, 0x7f, 0xff, 0xff, 0xff])),
  frame(8, 0, 0, Buffer.from([0x7f, 0xfe, 0, 0])),
]);

/** Opens this many calls. Returns them and what was sent to the client. */
function connected(count: number, isRead = true) {
  const sent: Buffer[] = [];
  const socket = new Duplex({
    read() {},
    write(chunk, _encoding, done) {
      sent.push(chunk);
      if (isRead) done();
    },
  });
  const calls: Call[] = [];
  const handlers = { call: (call: Call) => calls.push(call), web() {}, callStats: { receivedBytes: 0, sentBytes: 0 } };
  new Connection(socket, defaultLimits, new MemoryBudget(defaultLimits.maxKeptBytes), handlers);
  const opened = Array.from({ length: count }, (_, at) => frame(1, 4, at * 2 + 1, callHeaders));
  socket.emit("data", Buffer.concat([preface, wideWindows, ...opened]));
  return { calls, socket, sentBytes: () => dataBytes(Buffer.concat(sent)) };
}

it("a large response is sent completely, without further frames from the client", async () => {
  const { calls, sentBytes } = connected(1);
  calls[0]?.respond(Buffer.alloc(5 * mebibyte));
  await expect.poll(sentBytes).toBe(5 * mebibyte + 5);
});

it("a watch resumes after backpressure from another call's response", async () => {
  const { calls } = connected(2);
  const [reader, watch] = calls;
  const resumed = new Promise<void>((resolve) => {
    watch!.handler = { message() {}, ended() {}, closed() {}, drained: resolve };
  });
  reader?.send(Buffer.alloc(2 * mebibyte));
  expect(watch?.send(Buffer.from("event"))).toBe(false);
  await resumed;
});

it("calls stay open when a client that reads nothing sends a WINDOW_UPDATE", () => {
  const { calls, socket } = connected(2, false);
  for (const call of calls) call.respond(Buffer.alloc(5 * mebibyte));
  socket.emit("data", frame(8, 0, 0, Buffer.from([0, 0, 0, 1])));
  expect(calls.map(({ isClosed }) => isClosed)).toEqual([false, false]);
});
