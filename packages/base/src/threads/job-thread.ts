import type { Worker } from "node:worker_threads";
import { nextMessage, type WaitOptions } from "./next-message.ts";
import { stopThread } from "./self-exit.ts";

interface JobThreadOptions {
  /** After so long without a job the thread ends, which returns its memory. */
  readonly idleMs?: number;
  /** Set if its program calls `serveJobs`, as one that uses LMDB must. It is then terminated only during a job. Since 0.5.0. */
  readonly exitsItself?: boolean;
}

/** A thread without a job that has not exited after this long is terminated. */
const EXIT_TIMEOUT_MS = 5000;

/** A thread that does one job at a time. It starts with the first job, and again after a job has ended it. */
export class JobThread<Job, Answer> {
  readonly #start: () => Worker;
  readonly #idleMs: number | undefined;
  readonly #exitsItself: boolean;
  #worker: Worker | undefined;
  /** The thread that has a job, and the one that must get no further job. */
  #busy: Worker | undefined;
  #retired: Worker | undefined;
  #idleTimer: NodeJS.Timeout | undefined;

  /** The thread must answer each message with one. */
  constructor(start: () => Worker, { idleMs, exitsItself = false }: JobThreadOptions = {}) {
    this.#start = start;
    this.#idleMs = idleMs;
    this.#exitsItself = exitsItself;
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
    if (!(answer instanceof Error)) this.#busy = undefined;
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
    if (!worker) return;
    if (!this.#exitsItself || worker === this.#busy) return void (await worker.terminate());
    await stopThread(worker, new Promise((resolve) => worker.once("exit", resolve)), EXIT_TIMEOUT_MS);
  }

  #startWorker(): Worker {
    const worker = this.#start();
    const forget = (): void => {
      if (this.#worker === worker) this.#worker = undefined;
    };
    return worker.on("error", forget).on("exit", forget);
  }
}
