/**
 * Counts the bytes of requests and answers that a server holds for its clients. When they are too many, the client that
 * has kept the server waiting for the longest time is disconnected. So slow clients can neither fill the memory nor
 * keep others out.
 */

/** The bytes of one request and its answer. */
export interface BufferReservation {
  /** Counts more bytes, or fewer. Returns false if the total is over the limit even after dropping slow clients. */
  add(bytes: number): boolean;
  /** From now on the server waits for the client to send or read. With undefined, it no longer does. */
  waitForClient(disconnect: (() => void) | undefined): void;
  /** Idempotent. */
  release(): void;
}

export class BufferBudget {
  readonly #maxBytes: number;
  #bytes = 0;
  /** The reservations that wait for their clients, oldest first, each with the function that disconnects it. */
  readonly #waitingForClient = new Map<BufferReservation, () => void>();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  open(): BufferReservation {
    // Undefined once the reservation is released.
    let reservedBytes: number | undefined = 0;
    const reservation: BufferReservation = {
      add: (bytes) => {
        if (reservedBytes === undefined) return false;
        reservedBytes += bytes;
        this.#bytes += bytes;
        return this.#makeRoom(reservation);
      },
      waitForClient: (disconnect) => {
        if (disconnect && reservedBytes !== undefined) this.#waitingForClient.set(reservation, disconnect);
        else this.#waitingForClient.delete(reservation);
      },
      release: () => {
        this.#bytes -= reservedBytes ?? 0;
        reservedBytes = undefined;
        this.#waitingForClient.delete(reservation);
      },
    };
    return reservation;
  }

  #makeRoom(growing: BufferReservation): boolean {
    for (const [reservation, disconnect] of this.#waitingForClient) {
      if (this.#bytes <= this.#maxBytes) break;
      if (reservation === growing) continue;
      reservation.release();
      disconnect();
    }
    return this.#bytes <= this.#maxBytes;
  }
}
