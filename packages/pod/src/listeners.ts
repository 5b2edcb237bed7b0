import type { Logger } from "./logging/types.ts";

/** Calls listeners in order, in the same turn as the change. If one throws, the others are still called. */
export class Listeners<T> {
  readonly #listeners = new Set<(state: T) => void>();
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Adds a listener; returns the function that removes it. */
  add(listener: (state: T) => void): () => void {
    const entry = (state: T) => listener(state);
    this.#listeners.add(entry);
    return () => this.#listeners.delete(entry);
  }

  notify(state: T): void {
    for (const listener of [...this.#listeners]) this.notifyOne(listener, state);
  }

  notifyOne(listener: (state: T) => void, state: T): void {
    try {
      listener(state);
    } catch (error) {
      this.#logger.error("a listener failed", { error });
    }
  }

  clear(): void {
    this.#listeners.clear();
  }
}
