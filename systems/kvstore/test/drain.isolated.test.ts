import { Duplex } from "node:stream";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import { until } from "@coracle/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { Drain } from "../src/server/switchover/drain.ts";
import { Tunnel, type TunnelStream } from "../src/server/switchover/tunnel.ts";

vi.mock("../src/server/switchover/moved-session.ts", () => ({ saveSession: () => ({}) }));
vi.mock("../src/server/session/session.ts", () => ({ stopMessages() {} }));
vi.mock("../src/server/session/channels.ts", () => ({ isSubscribed: () => false }));

it("lets no client connect to a slow successor again while another's transaction is under way", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  vi.spyOn(cpuPressure, "recent", "get").mockReturnValue(0.9);
  const streams: TunnelStream[] = [];
  const near: Tunnel = new Tunnel({ deliver: async (frames) => far.receive(Buffer.concat(frames)), onClose() {} });
  const far: Tunnel = new Tunnel({
    deliver: async (frames) => near.receive(Buffer.concat(frames)),
    onStream: (stream) => streams.push(stream.resume()),
    onClose() {},
  });
  onTestFinished(() => far.close());
  const answerLast = (stream: TunnelStream) => Object.assign(stream, { restState: () => "rest" }).write("last");
  const replies: string[] = [];
  const write = (chunk: Buffer, _: unknown, done: () => void) => replies.push(String(chunk)) && done();
  const sockets = Array.from({ length: 40 }, () => new Duplex({ read() {}, write }));
  const drain = new Drain(near, 2000, () => {});
  for (const socket of sockets)
    drain.add({ session: { transaction: { end() {} } }, detach: () => ({ socket, unanswered: [Buffer.from("?")] }) });
  await until(() => streams.length === 40);
  vi.advanceTimersByTime(1000);
  const onHalfTime = vi.fn();
  const closed = drain.run(onHalfTime).then(() => drain.close());
  await until(() => onHalfTime.mock.calls.length > 0);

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
