import { Duplex } from "node:stream";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import { until } from "@coracle/testing";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Drain } from "../src/server/switchover/drain.ts";
import { Relay } from "../src/server/switchover/relay.ts";
import { Tunnel, type TunnelStream } from "../src/server/switchover/tunnel.ts";

vi.mock("../src/server/switchover/moved-session.ts", () => ({ saveSession: () => ({}) }));
vi.mock("../src/server/session/session.ts", () => ({ stopMessages() {} }));
vi.mock("../src/server/session/channels.ts", () => ({ isSubscribed: () => false }));

/** A drain on a clock that only the test advances, and the successor's ends of its relays. */
function startDrain(durationMs: number, pressure: number) {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  vi.spyOn(cpuPressure, "recent", "get").mockReturnValue(pressure);
  const streams: TunnelStream[] = [];
  const near: Tunnel = new Tunnel({ deliver: async (frames) => far.receive(Buffer.concat(frames)), onClose() {} });
  const far: Tunnel = new Tunnel({
    deliver: async (frames) => near.receive(Buffer.concat(frames)),
    onStream: (stream) => streams.push(stream.resume()),
    onClose() {},
  });
  onTestFinished(() => far.close());
  const drain = new Drain(near, durationMs, () => {});
  const replies: string[] = [];
  const write = (chunk: Buffer, _: unknown, done: () => void) => replies.push(String(chunk)) && done();
  function addClient(client = {}): Duplex {
    const socket = new Duplex({ read() {}, write });
    const detach = () => ({ socket, unanswered: [Buffer.from("?")] });
    drain.add({ session: { client, transaction: { end() {} } }, detach });
    return socket;
  }
  return { drain, streams, replies, addClient };
}

const answerLast = (stream: TunnelStream) => Object.assign(stream, { restState: () => "rest" }).write("last");

it("lets no client connect to a slow successor again while another's transaction is under way", async () => {
  const { drain, streams, replies, addClient } = startDrain(2000, 0.9);
  const sockets = Array.from({ length: 40 }, () => addClient());
  await until(() => streams.length === 40);
  vi.advanceTimersByTime(1000);
  const onClosing = vi.fn();
  const closed = drain.run(onClosing).then(() => drain.close());
  await until(() => onClosing.mock.calls.length > 0);

  const [slow, ...others] = streams;
  others.forEach(answerLast);
  await until(() => others.every(({ destroyed }) => destroyed));
  vi.advanceTimersByTime(2000);
  slow.write("watching");
  await until(() => replies.length > 0);
  expect(replies).toEqual(["watching"]);
  expect(sockets.filter(({ writableEnded }) => writableEnded)).toEqual([]);

  answerLast(slow);
  await closed;
  expect(replies).toEqual(["watching", ...Array(40).fill("last")]);
  expect(sockets.every(({ writableEnded }) => writableEnded)).toBe(true);
});

describe("a worker that pops jobs on one connection, and records them on another", () => {
  async function startWorker() {
    const { drain, streams, replies, addClient } = startDrain(10_000, 0);
    const [fetching, recording] = [addClient({ isFetcher: true }), addClient()];
    await until(() => streams.length === 2);
    answerLast(streams[1]);
    await until(() => replies.length === 1);
    const onClosing = vi.fn();
    void drain.run(onClosing);
    const checks = vi.spyOn(Relay.prototype, "closeIfQuiet");
    /** Returns what the drain has closed by that time. `unmoved` are the connections that it does not relay. */
    async function closedAt(ms: number): Promise<string[]> {
      vi.advanceTimersByTime(ms - performance.now());
      checks.mockClear();
      await until(() => checks.mock.calls.length > 0);
      const states = { fetching: fetching.writableEnded, recording: recording.writableEnded };
      return Object.entries({ ...states, unmoved: onClosing.mock.calls.length > 0 }).flatMap(([name, isClosed]) =>
        isClosed ? [name] : [],
      );
    }
    async function pop(): Promise<void> {
      answerLast(streams[0]);
      await until(() => replies.length === 2);
    }
    return { closedAt, pop };
  }

  it("keeps the other for a second after its last pop", async () => {
    const { closedAt, pop } = await startWorker();
    expect(await closedAt(6000)).toEqual([]);
    await pop();
    expect(await closedAt(6050)).toEqual(["fetching"]);
    expect(await closedAt(6950)).toEqual(["fetching"]);
    expect(await closedAt(7100)).toEqual(["fetching", "recording", "unmoved"]);
  });

  it("also if a slow successor has the last replies of many workers held", async () => {
    const { drain, streams, replies, addClient } = startDrain(10_000, 0.9);
    const recording = addClient();
    const fetching = Array.from({ length: 40 }, () => addClient({ isFetcher: true }));
    await until(() => streams.length === 41);
    vi.advanceTimersByTime(5000);
    const holds = vi.spyOn(Relay.prototype, "holdLastReply");
    void drain.run(() => {});
    await until(() => holds.mock.calls.length > 0);
    streams.forEach(answerLast);
    await until(() => replies.length === 41);
    expect(fetching.every(({ writableEnded }) => writableEnded)).toBe(true);
    expect(recording.writableEnded).toBe(false);
    vi.advanceTimersByTime(2000);
    await until(() => recording.writableEnded);
  });

  it("does not keep it to the end if the pop stays blocked", async () => {
    const { closedAt } = await startWorker();
    expect(await closedAt(7950)).toEqual([]);
    expect(await closedAt(8000)).toEqual(["recording", "unmoved"]);
  });
});
