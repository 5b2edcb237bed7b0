import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { ConnectionGate } from "../../src/etcd/connection-gate.ts";

const newSocket = () => new PassThrough() as unknown as Socket;

it("the connection gate admits waiting connections once the member is ready, except closed ones", async () => {
  let open = () => {};
  const ready = new Promise<void>((resolve) => {
    open = resolve;
  });
  const entered: Socket[] = [];
  const gate = new ConnectionGate(ready, (socket) => void entered.push(socket));
  const [patient, gone, late] = [newSocket(), newSocket(), newSocket()];
  for (const socket of [patient, gone]) gate.onConnection(socket);
  gone.destroy();
  expect(entered).toEqual([]);
  open();
  await ready;
  gate.onConnection(late);
  expect(entered.map((socket) => [patient, gone, late].indexOf(socket))).toEqual([0, 2]);
});

it("the connection gate disconnects waiting clients when the member stops", () => {
  const gate = new ConnectionGate(new Promise(() => {}), () => {});
  const socket = newSocket();
  gate.onConnection(socket);
  gate.close();
  expect(socket.destroyed).toBe(true);
});

it("the connection gate buffers an HTTP/2 client's first bytes, and disconnects HTTP/1 clients at once", async () => {
  let open = () => {};
  const ready = new Promise<void>((resolve) => {
    open = resolve;
  });
  const heard: string[] = [];
  const gate = new ConnectionGate(ready, (socket) => void socket.on("data", (bytes) => heard.push(String(bytes))));
  const [http2, http1] = [new PassThrough(), new PassThrough()];
  for (const socket of [http2, http1]) gate.onConnection(socket as unknown as Socket);
  http2.write("PRI * HTTP/2.0");
  http1.write("POST /v3/kv/range HTTP/1.1");
  await expect.poll(() => http1.destroyed).toBe(true);
  expect(http2.destroyed).toBe(false);
  open();
  await expect.poll(() => heard).toEqual(["PRI * HTTP/2.0"]);
});

it("the connection gate holds no connection for good, and leaves admitted ones alone", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [held, admitted] = [newSocket(), newSocket()];
  new ConnectionGate(new Promise(() => {}), () => {}).onConnection(held);
  new ConnectionGate(Promise.resolve(), () => {}).onConnection(admitted);
  await vi.advanceTimersByTimeAsync(90_000);
  expect([held.destroyed, admitted.destroyed]).toEqual([true, false]);
});
