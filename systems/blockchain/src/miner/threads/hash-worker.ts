/** The worker thread that searches for nonces. */
import { parentPort, workerData } from "node:worker_threads";
import { createScanner } from "../hash/scanner.ts";
import { type Job, type Report, SHARED, type WorkerData } from "./protocol.ts";

const ALL_NONCES = 2 ** 32;
/** How long a thread hashes before it checks whether its job is still current. */
const SLICE_MS = 5;
/** How often a thread reports its progress. */
const REPORT_MS = 500;

const { shared } = workerData as WorkerData;
const sharedState = new Int32Array(shared);
const scanner = createScanner();
/** The number of nonces in a slice. Adapted to the speed of the machine. */
let sliceSize = 4096;

parentPort?.on("message", (job: Job) => work(job));

function work({ id, header, target, cpuShare }: Job): void {
  scanner.load(Buffer.from(header), Buffer.from(target));
  let hashes = 0;
  let reportedAtMs = performance.now();
  const report = (nonce: number | undefined, isLast: boolean): void => {
    parentPort?.postMessage({ id, nonce, hashes, isLast } satisfies Report);
    hashes = 0;
    reportedAtMs = performance.now();
  };
  for (let start = 0; start < ALL_NONCES && isCurrent(id);) {
    const count = Math.min(sliceSize, ALL_NONCES - start);
    const startedAtMs = performance.now();
    const nonce = scanner.scan(start, count);
    const elapsedMs = performance.now() - startedAtMs;
    hashes += nonce === undefined ? count : nonce - start + 1;
    if (nonce !== undefined) {
      report(nonce, true);
      return;
    }
    start += count;
    sliceSize = Math.max(1024, Math.min(2 ** 20, Math.round((count * SLICE_MS) / Math.max(elapsedMs, 0.1))));
    if (performance.now() - reportedAtMs > REPORT_MS) report(undefined, false);
    // Sleep off the share of the time that is not to be used. A new job ends the sleep.
    if (cpuShare < 1) Atomics.wait(sharedState, SHARED.job, id, (elapsedMs * (1 - cpuShare)) / cpuShare);
  }
  report(undefined, true);
}

const isCurrent = (id: number): boolean => Atomics.load(sharedState, SHARED.job) === id;
