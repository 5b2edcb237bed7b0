import { once } from "node:events";
import { MessageChannel, Worker } from "node:worker_threads";
import { expect, it, onTestFinished } from "vitest";
import { waitForMessage } from "../src/store/writer/wait-for-message.ts";

/** Counts its first message late: only when the receiver already waits for the second. */
const LATE_COUNTER = `
  const { port, sent } = require("node:worker_threads").workerData;
  const wakeReceiver = () => { while (Atomics.notify(sent, 0) === 0); };
  port.postMessage("first");
  wakeReceiver();
  Atomics.add(sent, 0, 1);
  wakeReceiver();
  port.postMessage("second");
  Atomics.add(sent, 0, 1);
  Atomics.notify(sent, 0);
`;

function channel() {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  return { port1, port2, sent: new Int32Array(new SharedArrayBuffer(4)) };
}

it("waitForMessage keeps waiting after a late wake-up whose message was already delivered", async () => {
  const { port1, port2, sent } = channel();
  const worker = new Worker(LATE_COUNTER, { eval: true, workerData: { port: port2, sent }, transferList: [port2] });
  onTestFinished(async () => void (await worker.terminate()));
  expect(await once(port1, "message")).toEqual(["first"]);
  expect(waitForMessage(port1, sent, 20_000)).toBe("second");
});

it("waitForMessage returns undefined on timeout", () => {
  const { port1, sent } = channel();
  expect(waitForMessage(port1, sent, 1)).toBeUndefined();
});
