/**
 * Runs a slow Lua program on a worker thread, so that the main thread can serve clients. Each `redis.call` is a request
 * to the main thread, on which the worker blocks. Slow commands go on to the thread for slow writes.
 */

import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from "node:worker_threads";
import { compiledPath, heapLimits } from "@coracle/base/threads";
import { KvStoreError, messageOf } from "../../errors.ts";
import { type Cloneable, fromCloneable, toCloneable } from "../../lua/cloneable.ts";
import { ReplyError } from "../../reply.ts";
import type { RespVersion } from "../../resp/encode.ts";
import { nextTurn, Turn } from "../../turns.ts";
import type { ThreadHost } from "./library.ts";
import type { Result } from "./program.ts";

const THREAD = compiledPath("./thread-program.js", import.meta.url);
/** The minimum memory limit for a program, which includes its garbage. The thread's heap has twice as much. */
const MIN_PROGRAM_BYTES = 96 * 1024 * 1024;
/**
 * Most programs call many commands in quick succession. So after a response, the main thread blocks for up to
 * `PAUSE_MS` for the next request, which is several times faster than the event loop. It yields after `TURN_MS`.
 */
const PAUSE_MS = 1;
const TURN_MS = 5;

/** A script or a function, with its arguments. Strings have one character per byte. */
export interface Job {
  readonly source: string;
  /** The function to call, if the source is a library. */
  readonly callee: string | undefined;
  readonly keys: readonly string[];
  readonly args: readonly string[];
}

/** What the thread is started with. */
export interface ThreadData {
  readonly job: Job;
  readonly maxBytes: number;
  readonly port: MessagePort;
  /** Shared counters of requests and responses, for `Atomics.wait`. */
  readonly counts: Int32Array;
}

/** Indexes into `counts`. */
export const REQUESTS = 0;
export const RESPONSES = 1;

export function incrementAndNotify(counts: Int32Array, index: number): void {
  Atomics.add(counts, index, 1);
  Atomics.notify(counts, index);
}

/** What the thread sends. Before its result, it waits for an answer to each message, so messages can't pile up. */
export type Message =
  | { readonly kind: "started" }
  | { readonly kind: "call"; readonly words: readonly string[]; readonly respVersion: RespVersion }
  | { readonly kind: "mayCall"; readonly words: readonly string[] }
  | { readonly kind: "log"; readonly level: number; readonly text: string }
  | { readonly kind: "returned"; readonly value: Cloneable; readonly respVersion: RespVersion }
  | { readonly kind: "failed"; readonly message: string };

export interface ProgramThread {
  /** Rejects if the thread was ended or has failed. */
  readonly result: Promise<Result>;
  /** Ends the program, whatever it is doing. `result` rejects with the reason, unless it has been settled. */
  end(reason: Error): void;
}

/** The error for a script that was ended before it was done. */
export const killedError = (why: string): KvStoreError =>
  new KvStoreError("ended", `ERR the script was ended, and nothing that it did is kept: ${why}`);

export function startThread(job: Job, host: ThreadHost, commandBytes: number, onStarted: () => void): ProgramThread {
  const maxBytes = Math.max(MIN_PROGRAM_BYTES, commandBytes);
  const { port1: port, port2 } = new MessageChannel();
  const counts = new Int32Array(new SharedArrayBuffer(8));
  const worker = new Worker(THREAD, {
    workerData: { job, maxBytes, port: port2, counts } satisfies ThreadData,
    transferList: [port2],
    execArgv: [],
    resourceLimits: heapLimits((2 * maxBytes) / 2 ** 20),
  });
  let end: ProgramThread["end"] = () => {};
  const result = new Promise<Result>((resolve, reject) => {
    let turn: Turn;
    const send = (value: Cloneable): void => {
      port.postMessage(value);
      incrementAndNotify(counts, RESPONSES);
    };
    // At the end of a time slice, delay the response: Node would deliver the next request before it reads any socket.
    const answer = (value: Cloneable): void => {
      if (turn.isOver())
        nextTurn()
          .then(() => send(value))
          .catch(reject);
      else send(value);
    };
    const handle = (message: Message): void => {
      if ("respVersion" in message) host.respVersion = message.respVersion;
      if (message.kind === "started") {
        onStarted();
        answer(undefined);
      } else if (message.kind === "log") {
        host.log(message.level, message.text);
        answer(undefined);
      } else if (message.kind === "mayCall") answer(host.mayCall(message.words));
      else if (message.kind === "call") {
        const value = host.callFromThread(message.words);
        if (value instanceof Promise) value.then(toCloneable).then(answer).catch(reject);
        else answer(toCloneable(value));
      } else resolve(message.kind === "failed" ? new ReplyError(message.message) : fromCloneable(message.value));
    };
    end = reject;
    port.on("message", (first: Message) => {
      turn = Turn.byClock(TURN_MS);
      try {
        handle(first);
        while (!turn.isOver()) {
          // Every request so far has its response, so the counters only differ if there is a new one.
          Atomics.wait(counts, REQUESTS, Atomics.load(counts, RESPONSES), PAUSE_MS);
          const next = receiveMessageOnPort(port) as { readonly message: Message } | undefined;
          if (!next) break;
          handle(next.message);
        }
      } catch (error) {
        reject(error);
      }
    });
    worker.once("error", (error) => reject(killedError(messageOf(error))));
    worker.once("exit", () => reject(killedError("its thread has stopped")));
  });
  const stop = (): void => {
    port.close();
    void worker.terminate();
  };
  result.then(stop, stop);
  return { result, end };
}
