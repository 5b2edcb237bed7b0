/**
 * Simulates a slow network: received data is passed on later and in order, without blocking the data behind it. This
 * wraps `push`, which makes the data of a socket readable, after decryption. node:http2 reads the data at a lower
 * level, so it is not delayed.
 */
import net from "node:net";
import type { FollowedFile } from "../follow-file.ts";
import { wrap } from "../wrap.ts";
import { type DelayFault, delayFrom, type PodFaults } from "./pod-faults.ts";

/** When this much data of a socket is delayed, the sender must wait. */
const MAX_IN_FLIGHT_BYTES = 4 * 1024 * 1024;

type Push = (this: net.Socket, chunk: Buffer | null, encoding?: BufferEncoding) => boolean;

interface DelayedChunk {
  readonly chunk: Buffer | null;
  readonly encoding: BufferEncoding | undefined;
  readonly dueMs: number;
}

/** The data that a socket has received but not yet passed on, in order. */
class DelayQueue {
  bytes = 0;
  readonly #chunks: DelayedChunk[] = [];
  readonly #deliver: (delayed: DelayedChunk) => void;

  constructor(deliver: (delayed: DelayedChunk) => void) {
    this.#deliver = deliver;
  }

  get isEmpty(): boolean {
    return this.#chunks.length === 0;
  }

  add(chunk: Buffer | null, encoding: BufferEncoding | undefined, delayMs: number): void {
    this.bytes += chunk?.length ?? 0;
    const isFirst = this.isEmpty;
    this.#chunks.push({ chunk, encoding, dueMs: performance.now() + delayMs });
    if (isFirst) this.#wait(delayMs);
  }

  /** Uses one timer at a time, so that the order stays the same if the delay changes. */
  #wait(ms: number): void {
    setTimeout(() => {
      const delayed = this.#chunks.shift();
      if (delayed === undefined) return;
      this.bytes -= delayed.chunk?.length ?? 0;
      this.#deliver(delayed);
      const [next] = this.#chunks;
      if (next !== undefined) this.#wait(Math.max(0, next.dueMs - performance.now()));
    }, ms);
  }
}

export function wrapReceiving(file: FollowedFile<PodFaults>): void {
  wrapPush(() => file.current().network);
  wrapHttpServers(file);
}

/**
 * An HTTP server lets its parser read directly from the handle, bypassing `push`, until the socket gets a listener
 * for `data`. That is slower, so the listener is only added under a fault.
 */
function wrapHttpServers({ current, onChange }: FollowedFile<PodFaults>): void {
  const directReaders = new Set<net.Socket>();
  const divert = (): void => {
    if (current().network === undefined) return;
    for (const socket of directReaders) readThroughPush(socket);
    directReaders.clear();
  };
  onChange(divert);
  wrap(
    net.Server.prototype,
    "emit",
    (emit) =>
      function (...args) {
        const hadListeners = emit.apply(this, args);
        const [event, socket] = args;
        const isNew = event === "connection" || event === "secureConnection";
        if (isNew && socket instanceof net.Socket && Reflect.get(socket, "parser")) {
          directReaders.add(socket.once("close", () => directReaders.delete(socket)));
          divert();
        }
        return hadListeners;
      },
  );
}

function readThroughPush(socket: net.Socket): void {
  // A socket that was upgraded has no parser any more, and its data belongs to the program.
  if (!Reflect.get(socket, "parser")) return;
  // If the server has stopped the handle, it must start it again itself: the stream does not know of the stop.
  if (socket.isPaused()) socket.once("resume", () => readThroughPush(socket));
  else socket.on("data", () => {});
}

function wrapPush(faults: () => readonly DelayFault[] | undefined): void {
  const queues = new WeakMap<net.Socket, DelayQueue>();
  const push: Push = net.Socket.prototype.push;
  const delayedPush: Push = function (chunk, encoding) {
    const delayMs = delayFrom(faults(), this.remoteAddress);
    const queue = queues.get(this);
    if (delayMs === 0 && (queue === undefined || queue.isEmpty)) return push.call(this, chunk, encoding);
    const delayQueue =
      queue ?? new DelayQueue((delayed) => void (this.destroyed || push.call(this, delayed.chunk, delayed.encoding)));
    queues.set(this, delayQueue);
    delayQueue.add(chunk, encoding, delayMs);
    // As with any `push`, false asks the socket to stop reading.
    return delayQueue.bytes < MAX_IN_FLIGHT_BYTES;
  };
  Object.assign(net.Socket.prototype, { push: delayedPush });
}
