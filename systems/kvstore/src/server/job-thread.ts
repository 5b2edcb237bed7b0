/** A thread that does one job at a time. It starts with the first job, and ends when it is idle. */
import { fileURLToPath } from "node:url";
import { Worker, type WorkerOptions } from "node:worker_threads";
import { KvStoreError } from "../errors.ts";

/** The thread ends when it has been idle for this long. */
const IDLE_MS = 10_000;

const WATCHDOG_POLLS = 10;

/** Tells a job that hangs from one that takes long. */
export interface Watchdog {
  /** Shared with the thread, which changes the first number as it works. */
  readonly progress: Int32Array;
  readonly maxStallMs: number;
}

export class Stalled extends Error {
  override readonly name = "Stalled";
}

/** Counts looks instead of time, so that the thread is not blamed while the whole process is paused. */
function watch({ progress, maxStallMs }: Watchdog, fail: (error: Stalled) => void): NodeJS.Timeout {
  let [seen, idlePolls] = [Atomics.load(progress, 0), 0];
  return setInterval(() => {
    const now = Atomics.load(progress, 0);
    [seen, idlePolls] = [now, now === seen ? idlePolls + 1 : 0];
    if (idlePolls === WATCHDOG_POLLS) fail(new Stalled(`it has made no progress for ${maxStallMs / 1000} s`));
  }, maxStallMs / WATCHDOG_POLLS);
}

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
   * Call this when no other job is under way. Resolves with an error if the thread has ended without an answer, and
   * with `Stalled` if it hangs.
   */
  async call(job: Job, transferred: readonly ArrayBuffer[] = [], watchdog?: Watchdog): Promise<Answer | Error> {
    clearTimeout(this.#idle);
    this.#worker ??= this.#start();
    const worker = this.#worker;
    const answer = await new Promise<Answer | Error>((resolve) => {
      const done = (result: Answer | Error): void => {
        clearInterval(timer);
        worker.off("message", done).off("error", done).off("exit", ended);
        resolve(result);
      };
      const ended = (): void => done(new KvStoreError("ended", "its thread has stopped"));
      const timer = watchdog && watch(watchdog, done);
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
