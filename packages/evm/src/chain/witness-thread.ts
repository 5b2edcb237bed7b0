/** Creates an execution witness (the state that some blocks read, with proofs) on a worker thread. */
import { Worker } from "node:worker_threads";
import { createSerialQueue } from "@coracle/base/async";
import { compiledUrl, JobThread, ThreadError } from "@coracle/base/threads";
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

export type WitnessChain = Pick<WitnessOptions, "dir" | "config">;
type WitnessRequest = Omit<WitnessOptions, keyof WitnessChain>;

export interface WitnessJob extends WitnessRequest {
  /** A shared flag, set to 1 to cancel. */
  readonly stop: Int32Array;
}

/** The thread's answer. Errors are sent with their code, because they would lose it otherwise. */
export type WitnessAnswer =
  | { readonly witness: Bytes; readonly isReusable: boolean }
  | { readonly code: EvmError["code"]; readonly message: string };

const threadUrl = compiledUrl("./witness-worker.js", import.meta.url);

/** A new thread spends half a second on loading and compiling, more than a full batch of payments then takes. */
const IDLE_MS = 30_000;
/** A smaller witness after a pause shows a nearly idle chain. The thread then ends at once, which returns its memory. */
const BUSY_BYTES = 256 << 10;

/** Creates the witnesses of one chain on a thread that stays while they follow each other closely. */
export class WitnessThread {
  readonly #thread: JobThread<WitnessJob, WitnessAnswer>;
  readonly #serially = createSerialQueue();
  #answeredAt = Number.NEGATIVE_INFINITY;

  constructor({ dir, config }: WitnessChain) {
    const start = () => new Worker(threadUrl, { workerData: { dir, config } });
    this.#thread = new JobThread(start, { idleMs: IDLE_MS, exitsItself: true });
  }

  /** Like `witnessOf`. Calls take turns. */
  make(request: WitnessRequest, signal?: AbortSignal): Promise<Bytes> {
    return this.#serially(() => this.#make(request, signal));
  }

  /** Ends the thread after the earlier calls. Do so before the chain closes. A later call starts it again. */
  stop(): Promise<void> {
    return this.#serially(() => this.#thread.end());
  }

  async #make(request: WitnessRequest, signal?: AbortSignal): Promise<Bytes> {
    signal?.throwIfAborted();
    const followsClosely = performance.now() - this.#answeredAt < IDLE_MS;
    const stop = new Int32Array(new SharedArrayBuffer(4));
    let ended: Promise<void> | undefined;
    const cancel = () => {
      // Terminating the worker during a rebuild would leave its folder locked, so wait until it has seen `stop`.
      if (request.rebuild) Atomics.store(stop, 0, 1);
      else ended = this.#thread.end();
    };
    signal?.addEventListener("abort", cancel);
    const answer = await this.#thread.call({ ...request, stop });
    signal?.removeEventListener("abort", cancel);
    await ended;
    this.#answeredAt = performance.now();
    const stays = "witness" in answer && answer.isReusable && (followsClosely || answer.witness.length >= BUSY_BYTES);
    if (!stays) await this.#thread.end();
    signal?.throwIfAborted();
    if (answer instanceof ThreadError) throw new EvmError("corrupt", "The thread that makes witnesses has ended.");
    if (answer instanceof Error) throw answer;
    if ("witness" in answer) return answer.witness;
    throw new EvmError(answer.code, answer.message);
  }
}

/**
 * Creates the encoded witness of some blocks on another thread, while the chain continues. Rejects with `unknown-state`
 * if the state before them is no longer kept, with `too-large` for more than `maxBytes`, and with the signal's reason
 * if it aborts.
 */
export function witnessOf({ dir, config, ...request }: WitnessOptions, signal?: AbortSignal): Promise<Bytes> {
  const thread = new WitnessThread({ dir, config });
  return thread.make(request, signal).finally(() => thread.stop());
}
