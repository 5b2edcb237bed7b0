/**
 * Limits the total size of all clients' output buffers: the replies and messages that they have not read. Each client
 * has a limit of its own, but twenty that ask for the largest reply would use up all memory.
 *
 * Beyond the limit, reads with large replies wait, and clients that have been behind for some seconds are disconnected.
 * Messages and the replies to writes can't wait. So at twice the limit, the client that has been behind longest is
 * disconnected at once.
 */

export interface Receiver {
  /** The memory that its unsent output takes. */
  readonly outflowBytes: number;
  destroy(): void;
}

/** Less than this is not counted. */
export const BEHIND_BYTES = 16 * 1024;
const STALLED_MS = 5000;
const CHECK_MS = 1000;

export class Outflow {
  readonly #maxBytes: number;
  readonly #onDropped: () => void;
  /** The client that has been behind longest comes first. */
  readonly #behind = new Map<Receiver, { bytes: number; readonly since: number }>();
  #sizeBytes = 0;
  #waiting: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(maxBytes: number, onDropped: () => void) {
    this.#maxBytes = maxBytes;
    this.#onDropped = onDropped;
  }

  get isFull(): boolean {
    return this.#sizeBytes > this.#maxBytes;
  }

  /** Resolves once there has been room. Others may have taken it again. */
  room(): Promise<void> {
    return this.isFull ? new Promise((resolve) => this.#waiting.push(resolve)) : Promise.resolve();
  }

  /** Call this when a client's unsent output has changed. */
  review(receiver: Receiver): void {
    const bytes = receiver.outflowBytes;
    if (bytes < BEHIND_BYTES) {
      this.forget(receiver);
      return;
    }
    const state = this.#behind.get(receiver) ?? { bytes: 0, since: Date.now() };
    this.#behind.set(receiver, state);
    this.#sizeBytes += bytes - state.bytes;
    state.bytes = bytes;
    if (!this.isFull) {
      this.#wake();
      return;
    }
    this.#timer ??= setTimeout(() => this.#dropStalled(), CHECK_MS).unref();
    for (const oldest of this.#behind.keys()) {
      if (this.#sizeBytes <= 2 * this.#maxBytes || this.#behind.size < 2) break;
      this.#drop(oldest);
    }
  }

  forget(receiver: Receiver): void {
    const state = this.#behind.size > 0 && this.#behind.get(receiver);
    if (!state) return;
    this.#behind.delete(receiver);
    this.#sizeBytes -= state.bytes;
    this.#wake();
  }

  /** Wakes one client in each turn of the event loop. If all were woken, each would read its reply only to drop it. */
  #wake(): void {
    if (this.isFull || this.#waiting.length === 0) return;
    this.#waiting.shift()?.();
    setImmediate(() => this.#wake());
  }

  #dropStalled(): void {
    for (const [receiver, { since }] of this.#behind) {
      if (!this.isFull || Date.now() - since < STALLED_MS) break;
      this.#drop(receiver);
    }
    this.#timer = this.isFull ? setTimeout(() => this.#dropStalled(), CHECK_MS).unref() : undefined;
  }

  #drop(receiver: Receiver): void {
    this.forget(receiver);
    receiver.destroy();
    this.#onDropped();
  }
}
