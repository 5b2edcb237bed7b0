import { Worker } from "node:worker_threads";
import { compiledUrl, JobThread } from "@coracle/base/threads";
import type { Bytes } from "@coracle/evm";
import { type Batch, decodeBatch } from "../batch/batch.ts";
import { MojaveError } from "../errors.ts";
import type { Execution } from "./execute.ts";

export type ExecutionAnswer = { readonly batch: Bytes } | { readonly reason: string };

const threadUrl = compiledUrl("./worker.js", import.meta.url);

/**
 * Runs `executeBatch` on a thread of its own. So the prover can answer meanwhile, and survives whatever a batch does.
 */
export class ExecutionThread {
  readonly #thread = new JobThread<Execution, ExecutionAnswer>(() => new Worker(threadUrl));

  /**
   * Executes one batch at a time. Rejects with `invalid` if it can't be executed, and with the signal's reason if that
   * aborts.
   */
  async execute(execution: Execution, signal: AbortSignal): Promise<Batch> {
    signal.throwIfAborted();
    const answer = await this.#thread.call(execution, { signal });
    signal.throwIfAborted();
    if ("batch" in answer) return decodeBatch(answer.batch);
    const reason = answer instanceof Error ? `its thread died: ${answer.message}` : answer.reason;
    throw new MojaveError("invalid", `The batch can't be executed: ${reason}`);
  }

  /** Stops the thread. The next batch starts a new one. */
  stop(): Promise<void> {
    return this.#thread.end();
  }
}
