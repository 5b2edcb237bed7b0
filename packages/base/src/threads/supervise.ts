/**
 * Keeps a server's thread running. The thread says by a message that it is ready. It may send a `ThreadFailure` at
 * any time, and ends itself when it receives "stop".
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Worker } from "node:worker_threads";
import { ThreadError } from "../errors.ts";
import { watch } from "./next-message.ts";
import { stopThread } from "./self-exit.ts";

export interface ThreadFailure {
  readonly type: "failed";
  readonly message: string;
}

export interface Supervision<Ready> {
  /** The `type` of the message that says that a thread is ready. Default: its first message says so. */
  readonly readyType?: string;
  /** Starts a replacement. Gets that message of the first thread, and how many threads in a row have died early. */
  restart(ready: Ready, earlyDeaths: number): Worker;
  /** Called when a thread has died or hung, before it is replaced. */
  onExit(reason: Error): void;
  /** The pause before a replacement starts. Default: none. */
  readonly restartMs?: number;
  /** A thread that has not ended this long after "stop" is terminated. */
  readonly stopMs: number;
  /** If set, a ready thread that sends no message for this long is replaced. */
  readonly maxSilenceMs?: number;
}

/** A thread that dies within this time of becoming ready counts towards `earlyDeaths` (a crash loop). */
const STEADY_MS = 10_000;

/** Resolves once the first thread is ready. If that one fails, rejects with the reason, and starts no other. */
export async function superviseThread<Ready>(
  first: Worker,
  supervision: Supervision<Ready>,
): Promise<{ readonly ready: Ready; stop(): Promise<void> }> {
  const { restart, onExit, restartMs, stopMs } = supervision;
  let thread = run(first, supervision);
  const ready = await thread.started;
  if (ready === undefined) throw (await thread.ended).reason;
  let isStopping = false;
  const supervise = async (): Promise<void> => {
    for (let earlyDeaths = 0; ;) {
      const { reason, servedMs } = await thread.ended;
      if (isStopping) return;
      onExit(reason);
      if (restartMs) await delay(restartMs);
      if (isStopping) return;
      earlyDeaths = servedMs > STEADY_MS ? 0 : earlyDeaths + 1;
      thread = run(restart(ready, earlyDeaths), supervision);
    }
  };
  const supervised = supervise();
  return {
    ready,
    async stop() {
      isStopping = true;
      await stopThread(thread.worker, supervised, stopMs);
    },
  };
}

/** Follows one thread from its start until it has exited. `started` is undefined if it never got ready. */
function run<Ready>(worker: Worker, { readyType, maxSilenceMs: maxStallMs }: Supervision<Ready>) {
  const progress = new Int32Array(1);
  let reason: Error | undefined;
  let readyAt: number | undefined;
  let timer: NodeJS.Timeout | undefined;
  const fail = (error: Error): void => {
    if (!reason) void worker.terminate();
    reason ??= error;
  };
  const started = new Promise<Ready | undefined>((resolve) => {
    worker.on("error", fail).once("exit", () => resolve(undefined));
    worker.on("message", (message) => {
      Atomics.add(progress, 0, 1);
      if (message.type === "failed") return fail(new ThreadError("failed", message.message));
      if (readyType !== undefined && message.type !== readyType) return;
      readyAt ??= performance.now();
      if (maxStallMs) timer ??= watch({ progress, maxStallMs }, fail);
      resolve(message);
    });
  });
  const ended = new Promise((resolve) => worker.once("exit", resolve)).then(() => {
    clearInterval(timer);
    const servedMs = readyAt === undefined ? 0 : performance.now() - readyAt;
    return { reason: reason ?? new ThreadError("ended", "the thread has ended"), servedMs };
  });
  return { worker, started, ended };
}
