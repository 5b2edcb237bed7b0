/**
 * Decides how long a group commit (a batch of writes) waits for more writes.
 *
 * Many clients send their next write as soon as the previous one is answered. If the next batch started at once, they
 * would just miss it, and each write would take two batches. A batch costs nearly the same whatever its size. So the
 * next batch starts once the queue reaches the last batch's size plus the writes queued when it ended. It waits at most
 * half that batch's duration, capped at 5 ms.
 *
 * If a wait times out, the following batches don't wait, with exponential backoff: 1, 3, 7 and up to 63 batches.
 */

/** The maximum delay as a fraction of the last batch's duration. */
const MAX_DELAY_FRACTION = 0.5;
const MAX_DELAY_MS = 5;
/** The resolution of Node's timers. Shorter delays are skipped. */
const MIN_DELAY_MS = 1;
const MAX_BACKOFF_BATCHES = 63;

export class GroupCommitDelay {
  /** The queue length at which the next batch starts without further delay. */
  #targetWrites = 0;
  #deadline = 0;
  /** The current backoff: how many batches skip the delay after a timeout. */
  #backoffBatches = 0;
  #backoffBatchesLeft = 0;

  /** Call this when a batch ends. `writes` is its size plus the writes queued by then. Times are in milliseconds. */
  ended(writes: number, startedAt: number, now: number): void {
    const limitMs = Math.min(MAX_DELAY_MS, (now - startedAt) * MAX_DELAY_FRACTION);
    const mayWait = limitMs >= MIN_DELAY_MS && this.#backoffBatchesLeft === 0;
    this.#targetWrites = writes;
    this.#deadline = mayWait ? now + limitMs : 0;
    if (this.#backoffBatchesLeft > 0) this.#backoffBatchesLeft--;
  }

  /** How much longer the next batch should wait, with `writes` writes queued. */
  leftMs(writes: number, now: number): number {
    return writes >= this.#targetWrites ? 0 : Math.max(0, this.#deadline - now);
  }

  /** Call this when a delayed batch starts. `isComplete` is false if the wait timed out. */
  waited(isComplete: boolean): void {
    this.#backoffBatches = isComplete ? 0 : Math.min(MAX_BACKOFF_BATCHES, 2 * this.#backoffBatches + 1);
    this.#backoffBatchesLeft = this.#backoffBatches;
  }
}
