import { Worker } from "node:worker_threads";
import type { BackendSource } from "../backend.ts";
import { busy, codes, type errorBody, failed, RpcError } from "../errors.ts";
import { type RpcLimits, threadLimits } from "../limits.ts";
import { RawJson } from "../raw-json.ts";

/** Threads run compiled code, even if this module runs as TypeScript, as it does in tests. */
const threadUrl = new URL(new URL("./worker.js", import.meta.url).href.replace("/src/rpc/", "/dist/rpc/"));

const MAX_WAITING = 100;
/** A thread without work ends after this time, which returns its memory. */
const IDLE_MS = 60_000;
/** A thread that has not answered this long after its query's deadline is ended. */
const GRACE_MS = 30_000;

export interface QueryThreadData {
  readonly module: string;
  readonly data: unknown;
  readonly limits: RpcLimits;
}

export interface Query {
  readonly method: string;
  readonly params: unknown;
}

/** `text` is the result in JSON. */
export type QueryAnswer = { readonly text: string } | { readonly error: ReturnType<typeof errorBody> };

/** Answers queries one at a time, on a thread that starts when it is needed, also after a query has ended it. */
export class QueryThread {
  readonly #source: BackendSource;
  readonly #limits: RpcLimits;
  #worker: Worker | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #idle: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(source: BackendSource, limits: RpcLimits) {
    this.#source = source;
    this.#limits = limits;
  }

  /** Rejects with the method's error, or with -32005 if too many queries wait or this one has waited too long. */
  async ask(method: string, params: unknown, isGone: () => boolean): Promise<RawJson> {
    if (this.#waiting >= MAX_WAITING) throw busy(`${MAX_WAITING} long queries are waiting`);
    this.#waiting++;
    clearTimeout(this.#idle);
    const end = performance.now() + (this.#limits.httpTimeoutMs || Number.POSITIVE_INFINITY);
    const answered = this.#last.then(() => {
      if (this.#isClosed || isGone()) throw failed("the client has disconnected");
      if (performance.now() > end) throw busy("other long queries took too much time");
      return this.#run({ method, params });
    });
    // Keep nothing of the answer, which may be large.
    this.#last = answered.then(ignore, ignore);
    try {
      const answer = await answered;
      if ("error" in answer) throw new RpcError(answer.error.code, answer.error.message, answer.error.data);
      return new RawJson(answer.text);
    } finally {
      if (--this.#waiting === 0) this.#idle = setTimeout(() => void this.#end(), IDLE_MS).unref();
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#idle);
    await this.#end();
  }

  #run(query: Query): Promise<QueryAnswer> {
    this.#worker ??= this.#start();
    const worker = this.#worker;
    const { evmTimeoutMs, traceTimeoutMs } = this.#limits;
    const hasDeadline = evmTimeoutMs > 0 && traceTimeoutMs > 0;
    return new Promise((resolve) => {
      let reason = "it was stopped";
      const overdue = () => {
        reason = "it took too long";
        void this.#end();
      };
      const timer = hasDeadline ? setTimeout(overdue, Math.max(evmTimeoutMs, traceTimeoutMs) + GRACE_MS) : undefined;
      const onError = (error: Error) => {
        reason = error.message;
      };
      const onExit = () =>
        settle({ error: { code: codes.internal, message: `the query ended its thread: ${reason}; ask for less` } });
      const settle = (answer: QueryAnswer) => {
        clearTimeout(timer);
        worker.off("message", settle).off("error", onError).off("exit", onExit);
        resolve(answer);
      };
      worker.on("message", settle).on("error", onError).on("exit", onExit);
      worker.postMessage(query);
    });
  }

  #start(): Worker {
    const { data, transfer = [], close } = this.#source.connect();
    const workerData: QueryThreadData = { module: this.#source.module, data, limits: this.#limits };
    const resourceLimits = threadLimits(this.#limits);
    const worker = new Worker(threadUrl, { workerData, transferList: [...transfer], resourceLimits });
    // The query that runs reports the error, and the next one starts another thread.
    worker.on("error", ignore).once("exit", () => {
      close?.();
      if (this.#worker === worker) this.#worker = undefined;
    });
    return worker;
  }

  async #end(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.terminate();
  }
}

const ignore = (): void => undefined;
