import type { Logger } from "@coracle/pod";

/** A list of listeners. An error in one is logged, and the others are still called. */
export class Listeners<A extends readonly unknown[]> {
  readonly #logger: Logger;
  /** Replaced and never changed, so that a listener may unsubscribe while it is called. */
  #listeners: readonly ((...args: A) => void)[] = [];

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  add(listener: (...args: A) => void): () => void {
    // Wrap the listener, so that the same function can subscribe twice.
    const wrapper = (...args: A): void => listener(...args);
    this.#listeners = [...this.#listeners, wrapper];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== wrapper);
    };
  }

  notify(...args: A): void {
    for (const listener of this.#listeners) {
      try {
        listener(...args);
      } catch (error) {
        this.#logger.error("a listener failed", { error });
      }
    }
  }
}
