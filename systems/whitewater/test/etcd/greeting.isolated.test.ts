import { PassThrough } from "node:stream";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { CallStats } from "../../src/etcd/call-stats.ts";
import { MemoryBudget } from "../../src/etcd/http2/budget.ts";
import { Connection } from "../../src/etcd/http2/connection.ts";
import { defaultLimits } from "../../src/etcd/http2/limits.ts";
import { Pings } from "../../src/etcd/http2/pings.ts";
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

const bdpPing = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);
const keepalive = Buffer.alloc(8);

it.each<[string, (pings: Pings) => unknown, Buffer[]]>([
  ["five seconds", () => vi.advanceTimersByTime(5000), [bdpPing]],
  ["a keepalive", (pings) => pings.receive(0, keepalive), [bdpPing, keepalive]],
  [
    "a long response, after which the next one doesn't wait",
    (pings) => {
      pings.beforeResponse(16_384);
      pings.receive(0, bdpPing);
    },
    [bdpPing, bdpPing],
  ],
])("the answer to grpc-go's bandwidth ping waits for %s", (_, act, expected) => {
  const answers: Buffer[] = [];
  const pings = new Pings((frame) => answers.push(frame.subarray(9)));
  pings.receive(0, bdpPing);
  pings.beforeResponse(1000);
  expect(answers).toEqual([]);
  act(pings);
  expect(answers).toEqual(expected);
  expect(vi.getTimerCount()).toBe(0);
});

it("no timer is left for a closed connection", () => {
  const socket = new PassThrough();
  open(socket);
  socket.emit("close");
  expect(vi.getTimerCount()).toBe(0);
});
