/** Creates an execution witness (the state that some blocks read, with proofs) on a worker thread. */
import { Worker } from "node:worker_threads";
import { compiledUrl, nextMessage, ThreadError } from "@coracle/base/threads";
import { EvmError } from "../errors.ts";
import type { GenesisConfig } from "../forks/schedule.ts";
import type { Bytes } from "../types.ts";
import type { BlockRange } from "./make-witness.ts";
import type { RebuildOptions } from "./rebuild-state.ts";

export interface WitnessOptions extends BlockRange {
  /** The chain's folder. The chain must stay open until this settles. */
  readonly dir: string;
  readonly config: GenesisConfig;
  /** The maximum size of the witness without its blocks. Default: 256 MiB. */
  readonly maxBytes?: number;
  /** For old blocks whose state is no longer kept. This can take as long as executing the whole chain. */
  readonly rebuild?: RebuildOptions | undefined;
}

export interface WorkerOptions extends WitnessOptions {
  /** A shared flag, set to 1 to cancel. */
  readonly stop: Int32Array;
}

/** The thread's answer. Errors are sent with their code, because they would lose it otherwise. */
export type WitnessAnswer = { readonly witness: Bytes } | { readonly code: EvmError["code"]; readonly message: string };

const threadUrl = compiledUrl("./witness-worker.js", import.meta.url);

/**
 * Creates the encoded witness of some blocks on another thread, while the chain continues. Rejects with `unknown-state`
 * if the state before them is no longer kept, with `too-large` for more than `maxBytes`, and with the signal's reason
 * if it aborts.
 */
export async function witnessOf(options: WitnessOptions, signal?: AbortSignal): Promise<Bytes> {
  signal?.throwIfAborted();
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(threadUrl, { workerData: { ...options, stop } satisfies WorkerOptions });
  const end = () => Atomics.store(stop, 0, 1);
  signal?.addEventListener("abort", end);
  // Terminating the worker during a rebuild would leave its folder locked, so wait until it has seen `stop`.
  const answer = await nextMessage<WitnessAnswer>(worker, { signal: options.rebuild ? undefined : signal });
  signal?.removeEventListener("abort", end);
  // The thread would not end by itself, because it has the chain's files open.
  await worker.terminate();
  signal?.throwIfAborted();
  if (answer instanceof ThreadError) throw new EvmError("corrupt", "The thread that makes witnesses has ended.");
  if (answer instanceof Error) throw answer;
  if ("witness" in answer) return answer.witness;
  throw new EvmError(answer.code, answer.message);
}
