/**
 * Decides how long a group commit (a batch of writes) waits for more writes.
 *
 * Many clients send their next write as soon as the last one is answered, which is just after a batch has ended. If the
 * next batch did not wait for them, they would write in every other batch only, and each would wait for two batches. A
 * batch costs nearly the same whatever it holds. So it begins once there are as many writes as were answered by the
 * last batch or waited at its end. After a part of that batch's time it begins in any case.
 *
 * If the clients do not come back in time, waiting was in vain. It is then tried again only after some batches, and
 * after more of them each time.
 */

/** The longest waiting, as a share of the last batch's time, and in any case. */
const SHARE = 0.5;
const MAX_DELAY_MS = 5;
/** Node's timers have no finer steps, so a batch that may only wait for less does not wait. */
const MIN_DELAY_MS = 1;
const MAX_PAUSE_BATCHES = 63;

export class GroupCommitDelay {
  /** How many writes are enough. */
  #wanted = 0;
  #deadline = 0;
  /** How many batches follow a vain attempt without waiting. */
  #pauseBatches = 0;
  #leftBatches = 0;

  /**
   * Call this when a batch ends that began at `startedAt`, in milliseconds. `writes` are those that it answered, and
   * those that waited for the next one.
   */
  ended(writes: number, startedAt: number, now: number): void {
    const limitMs = Math.min(MAX_DELAY_MS, (now - startedAt) * SHARE);
    const mayWait = limitMs >= MIN_DELAY_MS && this.#leftBatches === 0;
    this.#wanted = writes;
    this.#deadline = mayWait ? now + limitMs : 0;
    if (this.#leftBatches > 0) this.#leftBatches--;
  }

  /** For how many more milliseconds the next batch waits if there are no further writes than these. */
  leftMs(writes: number, now: number): number {
    return writes >= this.#wanted ? 0 : Math.max(0, this.#deadline - now);
  }

  /** Call this when a batch begins that has waited. `isComplete` tells whether there were enough writes in time. */
  waited(isComplete: boolean): void {
    this.#pauseBatches = isComplete ? 0 : Math.min(MAX_PAUSE_BATCHES, 2 * this.#pauseBatches + 1);
    this.#leftBatches = this.#pauseBatches;
  }
}
