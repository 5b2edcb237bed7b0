import { PassThrough } from "node:stream";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { CallStats } from "../../src/etcd/call-stats.ts";
import { MemoryBudget } from "../../src/etcd/http2/budget.ts";
import { Connection } from "../../src/etcd/http2/connection.ts";
import { defaultLimits } from "../../src/etcd/http2/limits.ts";
import { ProtocolDetector } from "../../src/etcd/protocol-detector.ts";

const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

const nobody = { call: () => undefined, web: () => undefined, callStats: new CallStats() };
const open = (socket: PassThrough) =>
  new ProtocolDetector(socket, defaultLimits.prefaceTimeoutMs, (_, first) => {
    const connection = new Connection(socket, defaultLimits, new MemoryBudget(1), nobody);
    socket.emit("data", first);
    return connection;
  });

/** Opens a connection whose client sends `text` and then stays silent. */
async function after(text: string): Promise<PassThrough> {
  const socket = new PassThrough();
  open(socket);
  socket.emit("data", Buffer.from(text));
  vi.advanceTimersByTime(defaultLimits.prefaceTimeoutMs - 1);
  expect(socket.destroyed).toBe(false);
  vi.advanceTimersByTime(1);
  return socket;
}

it.each(["", "P", preface.slice(0, -1)])(
  "a client that never completes the HTTP/2 preface is disconnected: %j",
  async (text) => {
    expect((await after(text)).destroyed).toBe(true);
  },
);

it("a client that has sent its preface may stay idle indefinitely", async () => {
  const socket = await after(preface);
  vi.advanceTimersByTime(100 * defaultLimits.prefaceTimeoutMs);
  expect(socket.destroyed).toBe(false);
});

it("no timer is left for a closed connection", () => {
  const socket = new PassThrough();
  open(socket);
  socket.emit("close");
  expect(vi.getTimerCount()).toBe(0);
});
