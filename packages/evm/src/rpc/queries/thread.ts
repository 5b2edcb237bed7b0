/** The worker thread for slow or large JSON-RPC requests, as the serving thread sees it. */
import { Worker } from "node:worker_threads";
import { createSerialQueue } from "@coracle/base/async";
import { compiledUrl, JobThread, ThreadError } from "@coracle/base/threads";
import type { BackendSource } from "../../backend.ts";
import { busy, codes, type errorBody, failed, RpcError } from "../errors.ts";
import { type RpcLimits, threadLimits } from "../limits.ts";
import { RawJson } from "../raw-json.ts";

const threadUrl = compiledUrl("./worker.js", import.meta.url);

/** @limit mezo and mojave: slow queries, such as traces, queued on one node | further queries get error -32005 */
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

/** Runs queries one at a time on a worker thread, which is started on demand and restarted after a crash. */
export class QueryThread {
  readonly #source: BackendSource;
  readonly #limits: RpcLimits;
  readonly #thread = new JobThread<Query, QueryAnswer>(() => this.#start(), { idleMs: IDLE_MS, exitsItself: true });
  readonly #serially = createSerialQueue();
  #waiting = 0;
  #isClosed = false;

  constructor(source: BackendSource, limits: RpcLimits) {
    this.#source = source;
    this.#limits = limits;
  }

  /** Rejects with the method's error, or with -32005 if too many queries wait or this one has waited too long. */
  async execute(method: string, params: unknown, isGone: () => boolean): Promise<RawJson> {
    if (this.#waiting >= MAX_WAITING) throw busy(`${MAX_WAITING} long queries are waiting`);
    this.#waiting++;
    const end = performance.now() + (this.#limits.httpTimeoutMs || Number.POSITIVE_INFINITY);
    const answered = this.#serially(() => {
      if (this.#isClosed || isGone()) throw failed("the client has disconnected");
      if (performance.now() > end) throw busy("other long queries took too much time");
      return this.#run({ method, params });
    });
    try {
      const answer = await answered;
      if ("error" in answer) throw new RpcError(answer.error.code, answer.error.message, answer.error.data);
      return new RawJson(answer.text);
    } finally {
      this.#waiting--;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#thread.end();
  }

  async #run(query: Query): Promise<QueryAnswer> {
    const { evmTimeoutMs, traceTimeoutMs } = this.#limits;
    const hasDeadline = evmTimeoutMs > 0 && traceTimeoutMs > 0;
    const watchdog = hasDeadline ? { maxStallMs: Math.max(evmTimeoutMs, traceTimeoutMs) + GRACE_MS } : undefined;
    const answer = await this.#thread.call(query, { watchdog });
    if (!(answer instanceof Error)) return answer;
    const reason = answer instanceof ThreadError && answer.code === "stalled" ? "it took too long" : answer.message;
    return { error: { code: codes.internal, message: `the query ended its thread: ${reason}; ask for less` } };
  }

  #start(): Worker {
    const { data, transfer = [], close } = this.#source.connect();
    const workerData: QueryThreadData = { module: this.#source.module, data, limits: this.#limits };
    const resourceLimits = threadLimits(this.#limits);
    const worker = new Worker(threadUrl, { workerData, transferList: [...transfer], resourceLimits });
    return worker.once("exit", () => close?.());
  }
}
