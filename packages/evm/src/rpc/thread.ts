import { Worker } from "node:worker_threads";
import type { BackendSource } from "./backend.ts";
import { failed } from "./errors.ts";
import { resolveLimits, threadLimits } from "./limits.ts";
import type { Address, RpcServer, ServeOptions } from "./serve.ts";
import type { MethodCalls } from "./tally.ts";

export interface ThreadOptions extends ServeOptions {
  /**
   * How the thread gets its backend, and its `guard` if the module exports one. Functions can't be sent to another
   * thread.
   */
  readonly backend: BackendSource;
  /** Called when the thread has died. It is replaced, and until then clients are asked to try again later. */
  readonly onExit?: ((error: Error | undefined) => void) | undefined;
  /** Called every few seconds with the requests since the last call. */
  readonly onCalls?: ((calls: readonly MethodCalls[]) => void) | undefined;
  /**
   * A thread that sends no sign of life for this long is replaced. Default: 120000, which is longer than any call may
   * take.
   */
  readonly patienceMs?: number | undefined;
}

/** Threads run compiled code, even if this module runs as TypeScript, as it does in tests. */
const threadUrl = new URL(new URL("./worker.js", import.meta.url).href.replace("/src/rpc/", "/dist/rpc/"));

/** The data that the thread gets when it starts. */
export interface ThreadData {
  readonly module: string;
  readonly data: unknown;
  readonly options: ServeOptions;
  /**
   * How long the thread asks clients to try again later before it begins. Undefined for the first thread, for which no
   * client is waiting yet.
   */
  readonly restartDelayMs: number | undefined;
  /** The interval of signs of life. */
  readonly signMs: number;
}

/** The messages from the thread. */
export type FromThread =
  | { readonly type: "listening"; readonly http: Address | undefined; readonly ws: Address | undefined }
  | { readonly type: "failed"; readonly message: string }
  | { readonly type: "alive"; readonly calls: readonly MethodCalls[] };

/** If a thread served for this long before it died, it is replaced without a delay. */
const steadyMs = 10_000;
const MAX_DELAY_MS = 30_000;
/** A thread that has not stopped after this time is in the middle of a call, and is terminated. */
const stopMs = 2_000;
const signsMissed = 12;

/**
 * Serves JSON-RPC on another thread, so that no client can delay a block. Rejects if a port is in use or the backend
 * can't be created. If the thread dies later, for example because of too little memory, it is replaced.
 */
export async function serveRpc({
  backend,
  onExit,
  onCalls,
  patienceMs = 120_000,
  ...options
}: ThreadOptions): Promise<RpcServer> {
  const watch = { onCalls, patienceMs };
  let thread = new RpcThread(backend, options, watch);
  const { http, ws } = await thread.started;
  let isStopping = false;
  let deaths = 0;
  const keep = async (): Promise<void> => {
    for (;;) {
      const { error, servedMs } = await thread.ended;
      if (isStopping) return;
      onExit?.(error);
      deaths = servedMs > steadyMs ? 0 : deaths + 1;
      const restartDelayMs = deaths < 2 ? 0 : Math.min(250 * 2 ** deaths, MAX_DELAY_MS);
      const places = { http: http && { ...options.http, ...http }, ws: ws && { ...options.ws, ...ws } };
      thread = new RpcThread(backend, { ...options, ...places }, watch, restartDelayMs);
      // The same failure is reported when the thread ends.
      thread.started.catch(() => undefined);
    }
  };
  const kept = keep();
  return {
    http,
    ws,
    stop: async () => {
      isStopping = true;
      thread.stop();
      await kept;
    },
  };
}

type Watch = Pick<ThreadOptions, "onCalls"> & { readonly patienceMs: number };

interface End {
  readonly error: Error | undefined;
  readonly servedMs: number;
}

class RpcThread {
  /** Rejects if the thread can't start. */
  readonly started: Promise<Extract<FromThread, { type: "listening" }>>;
  readonly ended: Promise<End>;
  readonly #worker: Worker;
  #servedFrom = Number.POSITIVE_INFINITY;

  constructor({ module, connect }: BackendSource, options: ServeOptions, watch: Watch, restartDelayMs?: number) {
    const { data, transfer = [], close } = connect();
    const signMs = watch.patienceMs / signsMissed;
    const workerData: ThreadData = { module, data, options, restartDelayMs, signMs };
    const resourceLimits = threadLimits(resolveLimits(options.limits));
    const worker = new Worker(threadUrl, { workerData, transferList: [...transfer], resourceLimits });
    this.#worker = worker;
    let error: Error | undefined;
    worker.on("error", (reason: Error) => {
      error = reason;
    });
    this.ended = new Promise((resolve) => {
      worker.once("exit", () => {
        close?.();
        resolve({ error, servedMs: Math.max(performance.now() - this.#servedFrom, 0) });
      });
    });
    this.started = this.#start();
    this.#watch(watch, signMs);
  }

  /**
   * Counts missed signs of life instead of measuring time. So a thread is not considered dead after the whole process
   * was paused.
   */
  #watch({ onCalls }: Watch, signMs: number): void {
    let missed = Number.NEGATIVE_INFINITY;
    this.#worker.on("message", (message: FromThread) => {
      if (message.type === "alive") onCalls?.(message.calls);
      missed = 0;
    });
    const timer = setInterval(() => {
      if (++missed > signsMissed) void this.#worker.terminate();
    }, signMs);
    void this.ended.then(() => clearInterval(timer));
  }

  async #start() {
    const first = await Promise.race([
      new Promise<FromThread>((resolve) => this.#worker.once("message", resolve)),
      this.ended.then(({ error }): FromThread => ({ type: "failed", message: error?.message ?? "the thread ended" })),
    ]);
    if (first.type !== "listening") {
      await this.#worker.terminate();
      throw failed(`JSON-RPC can't be served: ${first.type === "failed" ? first.message : "it did not begin"}`);
    }
    this.#servedFrom = performance.now();
    return first;
  }

  stop(): void {
    this.#worker.postMessage("stop");
    const timer = setTimeout(() => void this.#worker.terminate(), stopMs);
    void this.ended.then(() => clearTimeout(timer));
  }
}
