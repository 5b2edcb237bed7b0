import { Worker } from "node:worker_threads";
import { compiledUrl, nextMessage } from "@coracle/base/threads";
import { EvmError } from "../errors.ts";
import type { BlockId } from "../state/versions.ts";
import type { CopyOptions } from "./copy.ts";

export interface CopyFileOptions extends CopyOptions {
  readonly dir: string;
  /** The file to write. It is replaced only once the copy is complete. */
  readonly file: string;
}

export interface CopyThreadData extends CopyFileOptions {
  /** A shared flag, set to 1 to cancel. The thread uses LMDB, so it must not be terminated. */
  readonly stop: Int32Array;
}

const threadUrl = compiledUrl("./copy-worker.js", import.meta.url);

/**
 * Copies a chain into a file on another thread, while the chain continues. Resolves with the newest block in the copy.
 * Rejects with `disk` if the file can't be written, and also when `signal` aborts. The chain must stay open until this
 * settles.
 */
export async function writeCopy(options: CopyFileOptions, signal?: AbortSignal): Promise<BlockId> {
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(threadUrl, { workerData: { ...options, stop } satisfies CopyThreadData });
  const exited = new Promise((resolve) => worker.once("exit", resolve));
  const copied = await nextMessage<BlockId>(worker, { signal });
  Atomics.store(stop, 0, 1);
  await exited;
  if (!(copied instanceof Error)) return copied;
  throw new EvmError("disk", `The chain was not copied to ${options.file}: ${copied.message}`, { cause: copied });
}
