import type { Logger } from "@coracle/pod";

/** A list of listeners. An error in one is logged, and the others are still called. */
export class Listeners<A extends readonly unknown[]> {
  readonly #logger: Logger;
  readonly #all = new Set<(...args: A) => void>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  add(listener: (...args: A) => void): () => void {
    // Wrap the listener, so that the same function can subscribe twice.
    const own = (...args: A): void => listener(...args);
    this.#all.add(own);
    return () => void this.#all.delete(own);
  }

  notify(...args: A): void {
    for (const listener of [...this.#all]) {
      try {
        listener(...args);
      } catch (error) {
        this.#logger.error("a listener failed", { error });
      }
    }
  }
}
