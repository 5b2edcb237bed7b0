import type { Chunks } from "./types.ts";

/** Remembers a failure of the content, so that it is not mistaken for a failure of whatever consumes it. */
export class WatchedContent implements Chunks {
  readonly #content: Uint8Array | Chunks;
  #failure: { readonly error: unknown } | undefined;

  constructor(content: Uint8Array | Chunks) {
    this.#content = content;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of this.#content instanceof Uint8Array ? [this.#content] : this.#content) yield chunk;
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
  }

  throwIfFailed(): void {
    if (this.#failure) throw this.#failure.error;
  }
}
