/**
 * The timeout for sending a snapshot ("copy") of the chain. One is needed because the source's database can't reuse
 * freed space during a copy. But an aborted copy restarts from zero, so with a fixed timeout no node could join a large
 * chain. Each transferred byte therefore extends the deadline.
 */
import type { Bytes } from "@coracle/evm";

/**
 * @limit mojave: how long a new node may take to copy the chain, if the transfer is slower than 128 KiB/s | the sending
 * node aborts the copy
 */
export const COPY_MS = 3_600_000;
/** A copy that is at least this fast is never cut off. It amounts to 200 empty blocks a second. */
export const MIN_BYTES_PER_SECOND = 128 << 10;

/** Calls back after `ms`, unless the returned function is called first. */
type SetTimer = (ms: number, callback: () => void) => () => void;

const afterTimeout: SetTimer = (ms, callback) => {
  const timer = setTimeout(callback, ms);
  return () => clearTimeout(timer);
};

export class CopyDeadline {
  readonly #expiry = new AbortController();
  readonly #setTimer: SetTimer;
  #cancel: () => void;
  #earnedMs = 0;

  /** Runs until `stop` is called. */
  constructor(setTimer = afterTimeout) {
    this.#setTimer = setTimer;
    this.#cancel = setTimer(COPY_MS, () => this.#extend());
  }

  get signal(): AbortSignal {
    return this.#expiry.signal;
  }

  async *counted(chunks: AsyncIterable<Bytes>): AsyncGenerator<Bytes> {
    for await (const chunk of chunks) {
      this.#earnedMs += (chunk.length / MIN_BYTES_PER_SECOND) * 1000;
      yield chunk;
    }
  }

  stop(): void {
    this.#cancel();
  }

  #extend(): void {
    // Cap the extension, or a large copy could stall for days.
    const ms = Math.min(this.#earnedMs, COPY_MS);
    this.#earnedMs = 0;
    if (ms >= 1000) this.#cancel = this.#setTimer(ms, () => this.#extend());
    else this.#expiry.abort();
  }
}
