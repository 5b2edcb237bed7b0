/** A thread that does one job at a time. It starts with the first job, and ends when it is idle. */
import { fileURLToPath } from "node:url";
import { Worker, type WorkerOptions } from "node:worker_threads";
import { KvStoreError } from "../errors.ts";

/** The thread ends when it has been idle for this long. */
const IDLE_MS = 10_000;

export class JobThread<Job, Answer> {
  readonly #path: string;
  readonly #options: () => WorkerOptions;
  #worker: Worker | undefined;
  #idle: NodeJS.Timeout | undefined;

  /** `program` must answer each message with one. */
  constructor(program: URL, options: () => WorkerOptions) {
    this.#path = fileURLToPath(program).replace("/src/server/", "/dist/server/");
    this.#options = options;
  }

  /**
   * Call this when no other job is under way. Resolves with an error if the thread has ended without an answer, or has
   * given none within `timeoutMs`.
   */
  async ask(job: Job, transferred: readonly ArrayBuffer[] = [], timeoutMs?: number): Promise<Answer | Error> {
    clearTimeout(this.#idle);
    this.#worker ??= this.#start();
    const worker = this.#worker;
    const answer = await new Promise<Answer | Error>((resolve) => {
      const done = (result: Answer | Error): void => {
        clearTimeout(timer);
        worker.off("message", done).off("error", done).off("exit", ended);
        resolve(result);
      };
      const fail = (why: string): void => done(new KvStoreError("ended", why));
      const ended = (): void => fail("its thread has stopped");
      const timer = timeoutMs && setTimeout(fail, timeoutMs, `it has taken more than ${timeoutMs / 1000} s`);
      worker.on("message", done).on("error", done).on("exit", ended);
      worker.postMessage(job, [...transferred]);
    });
    // A thread that hangs in a system call ends only when that returns.
    if (answer instanceof Error) void this.end();
    else this.#idle = setTimeout(() => void this.end(), IDLE_MS).unref();
    return answer;
  }

  /** Also ends a job that is under way. A later one starts the thread again. */
  async end(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    clearTimeout(this.#idle);
    await worker?.terminate();
  }

  #start(): Worker {
    const worker = new Worker(this.#path, { ...this.#options(), execArgv: [] });
    const forget = (): void => {
      if (this.#worker === worker) this.#worker = undefined;
    };
    return worker.on("error", forget).on("exit", forget);
  }
}
