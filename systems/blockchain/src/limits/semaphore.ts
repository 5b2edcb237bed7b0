/** A concurrency limiter (semaphore): runs a few tasks at once. Others wait in order, and take almost no memory. */
export class Semaphore {
  #free: number;
  readonly #waiting = new Set<() => void>();

  constructor(maxConcurrent: number) {
    this.#free = maxConcurrent;
  }

  get isFull(): boolean {
    return this.#free === 0;
  }

  /** Resolves with a function that must be called once, to leave. Rejects if the signal aborts the wait. */
  async enter(signal: AbortSignal): Promise<() => void> {
    if (this.isFull) await this.#wait(signal);
    else this.#free--;
    return () => {
      const [next] = this.#waiting;
      if (next) next();
      else this.#free++;
    };
  }

  async run<T>(signal: AbortSignal, work: () => T | Promise<T>): Promise<T> {
    const leave = await this.enter(signal);
    try {
      return await work();
    } finally {
      leave();
    }
  }

  #wait(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#waiting.delete(end);
        signal.removeEventListener("abort", end);
        if (signal.aborted) reject(signal.reason);
        else resolve();
      };
      this.#waiting.add(end);
      signal.addEventListener("abort", end);
    });
  }
}
