/** Long-running scans such as `scantxoutset`. As in Bitcoin Core, a method runs one at a time and reports progress. */
import { RpcError } from "./errors.ts";
import { type Call, param } from "./method.ts";

export interface Scan {
  /** Once it is aborted, the scan ends early with what it has found. */
  readonly signal: AbortSignal;
  /** The answer to `status`. */
  status: { readonly progress: number; readonly current_height?: number };
}

interface Running extends Scan {
  readonly abort: AbortController;
}

export const scanAction = param.string("start, abort or status");

export class Scans {
  #running: Running | undefined;

  /** Handles the actions `start`, `status` and `abort`. `work` is the scan that `start` runs. */
  dispatch(action: string, call: Call, work: (scan: Scan) => Promise<object>): unknown {
    if (action === "start") return this.#start(call, work);
    if (action === "status") return this.#running?.status ?? null;
    if (action !== "abort") throw new RpcError("invalidParameter", `Invalid action '${action}'`);
    this.#running?.abort.abort();
    return this.#running !== undefined;
  }

  async #start(call: Call, work: (scan: Scan) => Promise<object>): Promise<object> {
    if (this.#running)
      throw new RpcError("invalidParameter", 'Scan already in progress, use action "abort" or "status"');
    const abort = new AbortController();
    const onCallAborted = (): void => abort.abort();
    call.signal.addEventListener("abort", onCallAborted);
    const running: Running = { abort, signal: abort.signal, status: { progress: 0 } };
    this.#running = running;
    try {
      return await work(running);
    } finally {
      this.#running = undefined;
      call.signal.removeEventListener("abort", onCallAborted);
    }
  }
}
