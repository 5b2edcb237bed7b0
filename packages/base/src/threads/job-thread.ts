import type { Worker } from "node:worker_threads";
import { nextMessage, type WaitOptions } from "./next-message.ts";

/** A thread that does one job at a time. It starts with the first job, and again after a job has ended it. */
export class JobThread<Job, Answer> {
  readonly #start: () => Worker;
  readonly #idleMs: number | undefined;
  #worker: Worker | undefined;
  /** The thread that has a job, and the one that must get no further job. */
  #busy: Worker | undefined;
  #retired: Worker | undefined;
  #idleTimer: NodeJS.Timeout | undefined;

  /** The thread must answer each message with one. After `idleMs` without a job it ends, which returns its memory. */
  constructor(start: () => Worker, { idleMs }: { readonly idleMs?: number } = {}) {
    this.#start = start;
    this.#idleMs = idleMs;
  }

  /** Call this when no other job is under way. Resolves like `nextMessage`. A thread that does not answer is ended. */
  async call(
    job: Job,
    options: WaitOptions & { readonly transfer?: readonly ArrayBuffer[] } = {},
  ): Promise<Answer | Error> {
    clearTimeout(this.#idleTimer);
    this.#worker ??= this.#startWorker();
    const worker = this.#worker;
    worker.postMessage(job, [...(options.transfer ?? [])]);
    this.#busy = worker;
    const answer = await nextMessage<Answer>(worker, options);
    if (this.#worker !== worker) return answer;
    this.#busy = undefined;
    // Don't wait for the end: a thread that hangs in a system call ends only when that returns.
    if (answer instanceof Error || this.#retired === worker) void this.end();
    else if (this.#idleMs !== undefined) this.#idleTimer = setTimeout(() => void this.end(), this.#idleMs).unref();
    return answer;
  }

  /** Ends the thread once it is idle, so that all later jobs get a new one. */
  retire(): void {
    if (this.#worker === this.#busy) this.#retired = this.#worker;
    else void this.end();
  }

  /** Also ends a job that is under way. A later one starts the thread again. */
  async end(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    clearTimeout(this.#idleTimer);
    await worker?.terminate();
  }

  #startWorker(): Worker {
    const worker = this.#start();
    const forget = (): void => {
      if (this.#worker === worker) this.#worker = undefined;
    };
    return worker.on("error", forget).on("exit", forget);
  }
}
