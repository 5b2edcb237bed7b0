import type { Logger } from "@coracle/pod";

/** A list of listeners. An error in one is logged, and the others are still called. */
export class Listeners<A extends readonly unknown[]> {
  readonly #logger: Logger;
  /** Replaced and never changed, so that a listener may unsubscribe while it is called. */
  #all: readonly ((...args: A) => void)[] = [];

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  add(listener: (...args: A) => void): () => void {
    // Wrap the listener, so that the same function can subscribe twice.
    const own = (...args: A): void => listener(...args);
    this.#all = [...this.#all, own];
    return () => {
      this.#all = this.#all.filter((other) => other !== own);
    };
  }

  notify(...args: A): void {
    for (const listener of this.#all) {
      try {
        listener(...args);
      } catch (error) {
        this.#logger.error("a listener failed", { error });
      }
    }
  }
}
