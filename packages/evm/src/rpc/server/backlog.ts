interface BacklogEntry {
  readonly bytes: number;
  readonly cutOff: () => void;
}

/**
 * Limits the memory for data of all clients: answers that they have not read, and requests that are still arriving.
 * Most of this data is needed only for a moment. So if there is too much, the clients whose data has waited the longest
 * are disconnected.
 */
export class Backlog {
  readonly #maxBytes: number;
  /** In the order of arrival. */
  readonly #waiting = new Set<BacklogEntry>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Counts these bytes. `cutOff` must disconnect the client. Call the returned function once the bytes are no longer
   * needed, for whatever reason.
   */
  add(bytes: number, cutOff: () => void): () => void {
    const entry = { bytes, cutOff };
    this.#waiting.add(entry);
    this.#bytes += bytes;
    for (const oldest of this.#waiting) {
      if (this.#bytes <= this.#maxBytes) break;
      this.#forget(oldest);
      oldest.cutOff();
    }
    return () => this.#forget(entry);
  }

  #forget(entry: BacklogEntry): void {
    if (this.#waiting.delete(entry)) this.#bytes -= entry.bytes;
  }
}
