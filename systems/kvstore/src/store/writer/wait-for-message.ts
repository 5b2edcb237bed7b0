import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";

/**
 * Blocks until `port` has a message, and returns it. Undefined if the sender was silent for `timeoutMs`.
 *
 * The sender raises `sent` after each message. That only wakes this thread, and does not tell whether a message is
 * there: the event loop may have delivered one before it was counted.
 */
export function waitForMessage<Message>(port: MessagePort, sent: Int32Array, timeoutMs: number): Message | undefined {
  for (;;) {
    const count = Atomics.load(sent, 0);
    const received = receiveMessageOnPort(port);
    if (received) return received.message as Message;
    if (Atomics.wait(sent, 0, count, timeoutMs) === "timed-out") return undefined;
  }
}
