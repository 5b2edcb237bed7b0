/**
 * For threads that use LMDB. `worker.terminate()` aborts the whole process if it meets the thread at the start of a native
 * method: node-addon-api then fails to throw, which is fatal. lmdb calls such methods from a timer after each read, so a
 * thread that has just answered is the likeliest to be met there. A thread that ends itself is never in one.
 */
import { parentPort, type Worker } from "node:worker_threads";

const STOP = "stop";

/** Asks a thread to end itself, and terminates it if `ended` has not settled in time. */
export async function stopThread(worker: Worker, ended: Promise<unknown>, timeoutMs: number): Promise<void> {
  worker.postMessage(STOP);
  const timer = setTimeout(() => void worker.terminate(), timeoutMs);
  await ended.finally(() => clearTimeout(timer));
}

/** Ends this worker thread. As with `terminate`, no listener for "exit" runs. Since 0.5.0. */
export function exitThread(): never {
  process.removeAllListeners("exit");
  process.exit(0);
}

/** For the program of a `JobThread` with `exitsItself`. `onJob` must post the answer. Since 0.5.0. */
export function serveJobs<Job>(onJob: (job: Job) => unknown): void {
  parentPort?.on("message", (message: Job | typeof STOP) => (message === STOP ? exitThread() : onJob(message)));
}
