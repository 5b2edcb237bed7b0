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

const threadUrl = compiledUrl("./copy-worker.js", import.meta.url);

/**
 * Copies a chain into a file on another thread, while the chain continues. Resolves with the newest block in the copy.
 * Rejects with `disk` if the file can't be written, and also when `signal` aborts. The chain must stay open until this
 * settles.
 */
export async function writeCopy(options: CopyFileOptions, signal?: AbortSignal): Promise<BlockId> {
  const worker = new Worker(threadUrl, { workerData: options });
  const copied = await nextMessage<BlockId>(worker, { signal });
  // The thread would not end by itself, because it has the chain's files open.
  await worker.terminate();
  if (!(copied instanceof Error)) return copied;
  throw new EvmError("disk", `The chain was not copied to ${options.file}: ${copied.message}`, { cause: copied });
}
