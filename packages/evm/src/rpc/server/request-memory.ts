/** Requests up to this size are always admitted, so that large ones can't starve them. */
const SMALL_BYTES = 64 << 10;
/** The maximum bytes of large responses per turn of the event loop. Beyond it, requests are deferred. */
const TURN_BYTES = 16 << 20;

/**
 * Limits the memory of all requests that are being answered: their parsed values, and the answers that batches have
 * gathered. Unlike the bytes in `Backlog`, these are not freed by disconnecting a client. So what does not fit is
 * refused.
 */
export class RequestMemory {
  readonly #maxBytes: number;
  #bytes = 0;
  #turnBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Whether a request should wait for a later turn of the event loop. The memory of an answer is freed only at the end
   * of a turn, even if `Backlog` has disconnected its client.
   */
  get isCongested(): boolean {
    return this.#turnBytes > TURN_BYTES;
  }

  /** Counts an answer until the end of this turn. */
  answered(bytes: number): void {
    if (bytes <= SMALL_BYTES) return;
    if (this.#turnBytes === 0)
      setImmediate(() => {
        this.#turnBytes = 0;
      });
    this.#turnBytes += bytes;
  }

  open(): MemoryReservation {
    let reservedBytes = 0;
    return {
      add: (bytes) => {
        reservedBytes += bytes;
        this.#bytes += bytes;
        return reservedBytes <= SMALL_BYTES || this.#bytes <= this.#maxBytes;
      },
      close: () => {
        this.#bytes -= reservedBytes;
        reservedBytes = 0;
      },
    };
  }
}

export interface MemoryReservation {
  /** Counts these bytes until `close`. Returns whether the request may go on. */
  add(bytes: number): boolean;
  close(): void;
}
