/** Starts and controls the worker thread that forwards the traffic of Services and Ingresses. */

import { Worker } from "node:worker_threads";
import { compiledUrl } from "@coracle/base/threads";
import type { PortMapLocation } from "../../machinery/address-plan.ts";
import { NetworkError } from "../errors.ts";
import type { FrontendReport, IngressTable } from "./ingress-table.ts";
import type { FromWorker, ProxyRow, ToWorker } from "./messages.ts";

export interface DataPathThread {
  change(rows: readonly ProxyRow[], removed: readonly string[]): void;
  /**
   * Replaces everything that the Ingress serves. Resolves when it is in effect. Listeners of `onFrontend` are told where
   * each frontend listens.
   */
  serveIngress(table: IngressTable): Promise<void>;
  onFrontend(listener: (report: FrontendReport) => void): void;
  /** Closes or opens the listeners that load balancers and the Ingress have on 127.0.0.1. Resolves when that is done. */
  setYielding(isYielding: boolean): Promise<void>;
  /** Resolves when all earlier messages have been processed. */
  settled(): Promise<void>;
  stop(): Promise<void>;
}

export interface DataPathThreadOptions {
  readonly ports?: PortMapLocation | undefined;
  onRefused(refusal: Extract<FromWorker, { type: "refused" }>): void;
  /** Called if the thread ends unexpectedly. */
  onFailure(error: NetworkError): void;
}

const ADVICE = "Services and Ingress do not work until the cluster is started again";

export function startDataPathThread({ ports, onRefused, onFailure }: DataPathThreadOptions): DataPathThread {
  const worker = new Worker(compiledUrl("./worker.js", import.meta.url), { name: "service-proxy", workerData: ports });
  const send = (message: ToWorker): void => worker.postMessage(message);
  const waiting = new Map<number, () => void>();
  let onReport = (_report: FrontendReport): void => {};
  // Messages to the worker are numbered, and it reports the number of each one that it has applied.
  let sequence = 0;
  let lastApplied = 0;
  let isStopping = false;
  const markApplied = (upTo: number): void => {
    lastApplied = Math.max(lastApplied, upTo);
    resolveWaitersUpTo(waiting, upTo);
  };
  worker.on("message", (message: FromWorker) => {
    if (message.type === "refused") onRefused(message);
    else if (message.type === "frontend") onReport(message.report);
    else markApplied(message.sequence);
  });
  worker.on("error", (error) =>
    onFailure(new NetworkError("WorkerEnded", `the service proxy failed; ${ADVICE}`, error)),
  );
  worker.once("exit", (code) => {
    markApplied(Number.POSITIVE_INFINITY);
    if (!isStopping && code === 0) onFailure(new NetworkError("WorkerEnded", `the service proxy ended; ${ADVICE}`));
  });
  const ended = new Promise((resolve) => worker.once("exit", resolve));
  const whenApplied = (wanted: number): Promise<void> =>
    wanted <= lastApplied ? Promise.resolve() : new Promise((resolve) => void waiting.set(wanted, resolve));
  return {
    change: (rows, removed) => send({ type: "change", sequence: ++sequence, rows, removed }),
    serveIngress(table) {
      send({ type: "ingress", sequence: ++sequence, table });
      return whenApplied(sequence);
    },
    setYielding(isYielding) {
      send({ type: "yield", sequence: ++sequence, isYielding });
      return whenApplied(sequence);
    },
    onFrontend(listener) {
      onReport = listener;
    },
    settled: () => whenApplied(sequence),
    async stop() {
      if (isStopping) return;
      isStopping = true;
      send({ type: "stop" });
      await ended;
    },
  };
}

function resolveWaitersUpTo(waiting: Map<number, () => void>, sequence: number): void {
  for (const [waitsFor, resolve] of waiting) {
    if (waitsFor > sequence) continue;
    waiting.delete(waitsFor);
    resolve();
  }
}
