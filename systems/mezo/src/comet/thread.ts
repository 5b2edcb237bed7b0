/**
 * Runs CometBFT's RPC on a separate thread. So no client can delay a block, and expensive calls of Ethereum's JSON-RPC
 * can't delay the health checks of load balancers.
 */

import { Worker } from "node:worker_threads";
import { compiledUrl, superviseThread, type ThreadFailure } from "@coracle/base/threads";
import { backendSource, type NodeService, threadLimits } from "@coracle/evm";
import { MezoError, messageOf } from "../errors.ts";
import type { CometOptions } from "./serve.ts";
import type { CometServer } from "./server.ts";
import { type Consensus, extensionOf } from "./source.ts";

export interface ThreadOptions extends CometOptions {
  readonly consensus: Consensus;
  readonly service: NodeService;
  readonly chain: Parameters<typeof backendSource>[1];
  /** Called when the thread has died. It is then restarted. */
  readonly onExit: (reason: string) => void;
}

type Listening = { readonly type: "listening"; readonly host: string; readonly port: number };
export type FromThread = Listening | ThreadFailure;

const threadUrl = compiledUrl("./worker.js", import.meta.url);

const RESTART_MS = 1000;
/** A thread that has not stopped after this time is in the middle of an answer, and is terminated. */
const STOP_MS = 5000;

/** Rejects with MezoError `unreachable` if the port is in use. A thread that dies later is restarted. */
export async function serveComet(threadOptions: ThreadOptions): Promise<CometServer> {
  const { consensus, service, chain, onExit, ...options } = threadOptions;
  // Don't forward events for new transactions: they are not needed here, and each would be a message.
  const headsOnlyService: NodeService = {
    ...service,
    mirroredPool: undefined,
    extension: extensionOf(consensus),
    subscribe: (listener) => service.subscribe((event) => event.type === "head" && listener(event)),
  };
  const start = (options: CometOptions): Worker => {
    const { module, connect } = backendSource(headsOnlyService, chain);
    const { data, transfer = [], close } = connect();
    return new Worker(threadUrl, {
      workerData: { module, data, options },
      transferList: [...transfer],
      resourceLimits: threadLimits(),
    }).once("exit", () => close?.());
  };
  const { ready, stop } = await superviseThread<Listening>(start(options), {
    restart: ({ port }) => start({ ...options, server: { ...options.server, port } }),
    onExit: ({ message }) => onExit(message),
    restartMs: RESTART_MS,
    stopMs: STOP_MS,
  }).catch((error: unknown) => {
    throw new MezoError("unreachable", `CometBFT's RPC can't be served: ${messageOf(error)}`);
  });
  return { host: ready.host, port: ready.port, close: stop };
}
