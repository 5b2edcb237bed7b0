/** Many watchers of one key: how long a change takes until the last of them has it. */

import { connect, type Socket } from "node:net";
import { inParallel, throughput } from "../harness/measure.ts";
import {
  bytesField,
  Caller,
  callHeaders,
  DATA,
  END_HEADERS,
  frame,
  GREETING,
  HEADERS,
  type LoadResult,
  PUT,
  prefixed,
  putOf,
  readFrames,
} from "./load.js";

const STREAMS_PER_CONNECTION = 20;
const TIMEOUT_MS = 30_000;

/** Opens `watchers` streams, distributed over the ports, and changes the key again as soon as all have seen it. */
export async function watched(ports: readonly number[], watchers: number, seconds: number): Promise<LoadResult> {
  const key = "watched";
  const counter = new Counter();
  const connections = Math.ceil(watchers / STREAMS_PER_CONNECTION);
  const sockets = await inParallel(connections, (i) => openWatches(ports[i % ports.length] as number, key, counter));
  const all = connections * STREAMS_PER_CONNECTION;
  // The first message of each says that the watch exists.
  await counter.reaches(all);
  const writer = await Caller.open(ports[0] as number, PUT);
  const latencies: number[] = [];
  const startedAt = performance.now();
  while (performance.now() - startedAt < seconds * 1000) {
    const sentAt = performance.now();
    const seen = counter.reaches(all);
    await writer.ask(putOf(key, Buffer.from(String(sentAt))));
    await seen;
    latencies.push(performance.now() - sentAt);
  }
  const took = (performance.now() - startedAt) / 1000;
  for (const socket of sockets) socket.destroy();
  writer.close();
  return { ...throughput(latencies, took), failed: 0 };
}

/** Counts messages of all connections. */
class Counter {
  #left = 0;
  #done: () => void = () => {};

  /** Resolves after so many more messages. */
  reaches(count: number): Promise<void> {
    this.#left += count;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new RangeError(`${this.#left} watchers saw no change`)), TIMEOUT_MS);
      this.#done = () => {
        clearTimeout(timer);
        resolve();
      };
      if (this.#left <= 0) this.#done();
    });
  }

  add(): void {
    if (--this.#left === 0) this.#done();
  }
}

function openWatches(port: number, key: string, counter: Counter): Promise<Socket> {
  const headers = callHeaders("/etcdserverpb.Watch/Watch");
  const create = prefixed(bytesField(1, bytesField(1, Buffer.from(key))));
  const streams = Array.from({ length: STREAMS_PER_CONNECTION }, (_, i) => i * 2 + 1);
  const opened = streams.flatMap((id) => [frame(HEADERS, END_HEADERS, id, headers), frame(DATA, 0, id, create)]);
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true }, () => {
      socket.write(Buffer.concat([GREETING, ...opened]));
      resolve(socket);
    });
    socket.once("error", reject);
    // Both servers send such a short message in one frame.
    readFrames(socket, (type) => type === DATA && counter.add());
  });
}
