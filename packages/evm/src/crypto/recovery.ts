/** Recovers the signers of many secp256k1 signatures in parallel, on worker threads. */
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import { compiledUrl } from "@coracle/base/threads";
import type { Address } from "../types.ts";
import { SharedBatch, type SignedHash } from "./shared-batch.ts";
import { recoverAddress } from "./signature.ts";

/** Smaller batches run on this thread, because they finish before a worker would start. */
const MIN_FOR_THREADS = 16;
const MAX_THREADS = 3;

const threadUrl = compiledUrl("./recovery-worker.js", import.meta.url);
let threads: readonly Worker[] | undefined;

/** Starts threads that wait for work. They do not keep the process alive. */
function startThreads(): readonly Worker[] {
  const count = Math.min(availableParallelism() - 1, MAX_THREADS);
  return Array.from({ length: count }, () => {
    const worker = new Worker(threadUrl);
    // If a thread fails, recovery only gets slower.
    worker.on("error", () => {
      threads = threads?.filter((other) => other !== worker);
    });
    worker.unref();
    return worker;
  });
}

/** Returns each signer's address, or undefined for an invalid signature. */
export function recoverAddresses(signed: readonly SignedHash[]): readonly (Address | undefined)[] {
  if (signed.length < MIN_FOR_THREADS || availableParallelism() === 1)
    return signed.map(({ hash, signature }) => recoverAddress(hash, signature));
  threads ??= startThreads();
  const batch = SharedBatch.of(signed);
  for (const thread of threads) thread.postMessage({ buffer: batch.buffer, count: signed.length });
  batch.work();
  return batch.results();
}
