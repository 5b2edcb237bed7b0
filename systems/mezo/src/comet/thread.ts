/**
 * Runs CometBFT's RPC on a separate thread. So no client can delay a block, and expensive calls of Ethereum's JSON-RPC
 * can't delay the health checks of load balancers.
 */
import { Worker } from "node:worker_threads";
import { backendSource, type NodeService, threadLimits } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import type { CometOptions } from "./serve.ts";
import { type Consensus, extensionOf } from "./source.ts";

export interface CometThread {
  readonly host: string;
  readonly port: number;
  stop(): Promise<void>;
}

export interface ThreadOptions extends CometOptions {
  readonly consensus: Consensus;
  readonly service: NodeService;
  readonly chain: Parameters<typeof backendSource>[1];
  /** Called when the thread has died. It is then restarted. */
  readonly onExit: (reason: string) => void;
}

export type FromThread =
  | { readonly type: "listening"; readonly host: string; readonly port: number }
  | { readonly type: "failed"; readonly message: string };

type Listening = Extract<FromThread, { type: "listening" }>;

/** Threads run compiled code, even if this module runs as TypeScript, as it does in tests. */
const threadUrl = new URL(new URL("./worker.js", import.meta.url).href.replace("/src/comet/", "/dist/comet/"));

const RESTART_MS = 1000;
/** A thread that has not stopped after this time is in the middle of an answer, and is terminated. */
const STOP_MS = 5000;

/** Rejects with MezoError `unreachable` if the port is in use. A thread that dies later is restarted. */
export async function serveComet({
  consensus,
  service,
  chain,
  onExit,
  ...options
}: ThreadOptions): Promise<CometThread> {
  // Don't forward events for new transactions: they are not needed here, and each would be a message.
  const quiet: NodeService = {
    ...service,
    extension: extensionOf(consensus),
    subscribe: (listener) => service.subscribe((event) => event.type === "head" && listener(event)),
  };
  const start = (where = options) => new CometWorker(backendSource(quiet, chain), where);
  let worker = start();
  const { host, port } = await worker.started;
  let isStopping = false;
  const keep = async (): Promise<void> => {
    for (let reason = await worker.ended; !isStopping; reason = await worker.ended) {
      onExit(reason);
      await new Promise((resolve) => setTimeout(resolve, RESTART_MS));
      if (isStopping) return;
      worker = start({ ...options, server: { ...options.server, port } });
      // The same failure is reported when the thread ends.
      worker.started.catch(() => undefined);
    }
  };
  const kept = keep();
  return {
    host,
    port,
    stop: async () => {
      isStopping = true;
      worker.stop();
      await kept;
    },
  };
}

class CometWorker {
  readonly started: Promise<Listening>;
  /** Resolves with the reason when the thread has ended. */
  readonly ended: Promise<string>;
  readonly #worker: Worker;

  constructor({ module, connect }: ReturnType<typeof backendSource>, options: CometOptions) {
    const { data, transfer = [], close } = connect();
    const worker = new Worker(threadUrl, {
      workerData: { module, data, options },
      transferList: [...transfer],
      resourceLimits: threadLimits(),
    });
    this.#worker = worker;
    let reason = "the thread ended";
    this.started = new Promise((resolve, reject) => {
      worker.on("message", (message: FromThread) => {
        if (message.type === "listening") resolve(message);
        else reason = message.message;
      });
      worker.once("exit", () => reject(new MezoError("unreachable", `CometBFT's RPC can't be served: ${reason}`)));
    });
    worker.on("error", (error: Error) => {
      reason = error.message;
    });
    this.ended = new Promise((resolve) => {
      worker.once("exit", () => {
        close?.();
        resolve(reason);
      });
    });
  }

  stop(): void {
    this.#worker.postMessage("stop");
    const timer = setTimeout(() => void this.#worker.terminate(), STOP_MS);
    void this.ended.then(() => clearTimeout(timer));
  }
}
