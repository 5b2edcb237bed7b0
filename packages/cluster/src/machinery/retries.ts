/** Timers that repeat a write which has failed, for example because the disk was full. */
import type { Clock } from "./types.ts";

const RETRY_MS = 1_000;

export class Retries {
  readonly #clock: Clock;
  readonly #timers = new Map<string, () => void>();
  #isStopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `retry` in a second, unless a retry with this key is waiting already. */
  schedule(key: string, retry: () => void): void {
    if (this.#isStopped || this.#timers.has(key)) return;
    const cancel = this.#clock.after(RETRY_MS, () => {
      this.#timers.delete(key);
      retry();
    });
    this.#timers.set(key, cancel);
  }

  /** Cancels the waiting retries, and ignores later ones. */
  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
  }
}
