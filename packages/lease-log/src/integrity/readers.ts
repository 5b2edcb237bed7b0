/** Tracks scrubs and digests, so that none reads files that are being replaced or closed, and takes that for damage. */
import type { Pace } from "@coracle/base/integrity";
import { LeaseLogError } from "../errors.ts";

const interruption = () => new LeaseLogError("blocked", "the data is being replaced or closed");

export class Readers {
  readonly #tasks = new Set<Promise<unknown>>();
  readonly #paused = new Set<(error: Error) => void>();
  #exclusions = 0;

  /** Starts the task at once. */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#exclusions > 0) throw interruption();
    const running = task();
    this.#tasks.add(running);
    return running.finally(() => this.#tasks.delete(running));
  }

  /** A pace that `exclude` ends without waiting for its pause. */
  interruptible(pace: Pace): Pace {
    return (progress) =>
      new Promise((resolve, reject) => {
        if (this.#exclusions > 0) return reject(interruption());
        this.#paused.add(reject);
        void pace(progress)
          .then(resolve, reject)
          .finally(() => this.#paused.delete(reject));
      });
  }

  /** Resolves once all tasks have ended. None starts until the returned function is called. */
  async exclude(): Promise<() => void> {
    this.#exclusions++;
    for (const reject of this.#paused) reject(interruption());
    await Promise.allSettled(this.#tasks);
    return () => void this.#exclusions--;
  }
}
