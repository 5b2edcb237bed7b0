/** A pool of worker threads that verify the scripts of transaction inputs, in batches. */

import { Worker } from "node:worker_threads";
import { compiledUrl } from "@coracle/base/threads";
import { BlockchainError, messageOf } from "../errors.ts";
import type { FailedInput } from "./script-batch.ts";

/** Two, so that a thread finds its next batch waiting when it finishes one. */
const BATCHES_PER_THREAD = 2;
/** Beyond this many queued bytes, `run` rejects. A block has at most 4 MB, and its spent outputs rarely more. */
const MAX_WAITING_BYTES = 256 * 2 ** 20;

interface Task {
  readonly batch: () => ArrayBuffer;
  readonly size: number;
  readonly resolve: (failed: FailedInput | undefined) => void;
  readonly reject: (error: BlockchainError) => void;
}

interface Thread {
  readonly worker: Worker;
  /** The batches given to the worker. It answers them in the same order. */
  readonly running: Task[];
}

const workerUrl = compiledUrl("./script-worker.js", import.meta.url);

/** Starts threads on demand and keeps them until `close`. If one dies, its batches fail and it is replaced. */
export class ScriptPool {
  readonly #size: number;
  readonly #threads: Thread[] = [];
  readonly #waiting: Task[] = [];
  #waitingBytes = 0;
  #closed = false;

  constructor(size: number) {
    this.#size = size;
  }

  /** Calls `batch` only when a thread is about to take it, so that not all batches of a block are in memory twice. */
  run(batch: () => ArrayBuffer, size: number): Promise<FailedInput | undefined> {
    if (this.#closed) return Promise.reject(closed());
    if (this.#waitingBytes + size > MAX_WAITING_BYTES) {
      return Promise.reject(new BlockchainError("busy", "too many scripts wait to be checked; try again later"));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ batch, size, resolve, reject });
      this.#waitingBytes += size;
      this.#dispatch();
    });
  }

  /** Ends all threads. Waiting and running batches fail. */
  async close(): Promise<void> {
    this.#closed = true;
    const threads = this.#threads.splice(0);
    for (const task of this.#waiting.splice(0)) task.reject(closed());
    for (const { running } of threads) for (const task of running.splice(0)) task.reject(closed());
    await Promise.all(threads.map(({ worker }) => worker.terminate()));
  }

  #dispatch(): void {
    while (this.#waiting.length > 0) {
      const thread = this.#leastBusy();
      if (thread === undefined) return;
      this.#assign(thread, this.#waiting.shift() as Task);
    }
  }

  /** A thread that can take a batch. Starts a new one if none is idle and the limit allows it. */
  #leastBusy(): Thread | undefined {
    const [leastBusy] = this.#threads.toSorted((a, b) => a.running.length - b.running.length);
    if (leastBusy?.running.length === 0) return leastBusy;
    if (this.#threads.length < this.#size) return this.#start();
    return leastBusy !== undefined && leastBusy.running.length < BATCHES_PER_THREAD ? leastBusy : undefined;
  }

  #assign(thread: Thread, task: Task): void {
    this.#waitingBytes -= task.size;
    thread.running.push(task);
    thread.worker.ref();
    const batch = task.batch();
    thread.worker.postMessage(batch, [batch]);
  }

  #start(): Thread {
    const worker = new Worker(workerUrl);
    const thread: Thread = { worker, running: [] };
    worker.on("message", (failed: FailedInput | undefined) => this.#onResult(thread, failed));
    worker.on("error", (error) => this.#onThreadExit(thread, messageOf(error)));
    worker.on("exit", (code) => this.#onThreadExit(thread, `exit code ${code}`));
    this.#threads.push(thread);
    return thread;
  }

  #onResult(thread: Thread, failed: FailedInput | undefined): void {
    thread.running.shift()?.resolve(failed);
    // An idle thread does not keep the process alive.
    if (thread.running.length === 0) thread.worker.unref();
    this.#dispatch();
  }

  #onThreadExit(thread: Thread, why: string): void {
    const at = this.#threads.indexOf(thread);
    if (at !== -1) this.#threads.splice(at, 1);
    const error = new BlockchainError("verifier", `the thread that checked scripts died (${why}); nothing was decided`);
    for (const task of thread.running.splice(0)) task.reject(error);
    if (!this.#closed) this.#dispatch();
  }
}

const closed = (): BlockchainError => new BlockchainError("closed", "the verifier is closed");
