import { setTimeout as wait } from "node:timers/promises";
import { createSerialQueue } from "@coracle/base/async";

export interface TimeThrottleOptions {
  /** The share of the thread's time, more than 0 and at most 1. */
  readonly share: number;
  readonly now: () => number;
  readonly wait?: (ms: number) => Promise<unknown>;
}

/**
 * Limits background work to a share of the thread's time. Tasks run one at a time, and each is followed by a pause in
 * proportion to its duration.
 */
export class TimeThrottle {
  readonly #options: TimeThrottleOptions;
  #freeAt = 0;
  readonly #serially = createSerialQueue();

  constructor(options: TimeThrottleOptions) {
    this.#options = options;
  }

  run<T>(work: () => T): Promise<T> {
    return this.#serially(() => this.#next(work));
  }

  async #next<T>(work: () => T): Promise<T> {
    const { share, now, wait: pause = wait } = this.#options;
    const start = now();
    if (start < this.#freeAt) await pause(this.#freeAt - start);
    const begin = now();
    try {
      return work();
    } finally {
      this.#freeAt = now() + (now() - begin) * (1 / share - 1);
    }
  }
}
