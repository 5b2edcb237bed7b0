/** Closes everything that was opened, in reverse order and only once. An error in one does not keep the others open. */
import type { Logger } from "@coracle/pod";

export class CleanupStack {
  readonly #cleanup: { readonly name: string; close(): Promise<void> | void }[] = [];
  readonly #logger: Logger;
  #closed: Promise<void> | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  add(name: string, close: () => Promise<void> | void): void {
    this.#cleanup.push({ name, close });
  }

  /** Idempotent; never rejects. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    for (const { name, close } of this.#cleanup.toReversed()) {
      try {
        await close();
      } catch (error) {
        this.#logger.error(`${name} could not be closed`, { error });
      }
    }
  }
}
