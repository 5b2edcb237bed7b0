interface BacklogEntry {
  readonly bytes: number;
  readonly cutOff: () => void;
}

/**
 * Limits the bytes that are buffered for all clients together: unread responses and unanswered requests. Above the
 * limit, the clients with the oldest buffers are disconnected.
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
      this.#release(oldest);
      oldest.cutOff();
    }
    return () => this.#release(entry);
  }

  #release(entry: BacklogEntry): void {
    if (this.#waiting.delete(entry)) this.#bytes -= entry.bytes;
  }
}
