/**
 * Limits the total size of all clients' output buffers: the replies and messages that they have not read. Each client
 * has a limit of its own, but twenty that ask for the largest reply would use up all memory.
 *
 * Beyond the limit, reads with large replies wait, and clients that have been behind for some seconds are disconnected.
 * Messages and the replies to writes can't wait. So at twice the limit, the client that has been behind longest is
 * disconnected at once.
 */

export interface OutputClient {
  /** The memory that its unsent output takes. */
  readonly outputBytes: number;
  destroy(): void;
}

/** Smaller output buffers are not counted. */
export const MIN_COUNTED_BYTES = 16 * 1024;
const STALLED_MS = 5000;
const CHECK_MS = 1000;

export class OutputBudget {
  readonly #maxBytes: number;
  readonly #onDropped: () => void;
  /** The client that has been behind longest comes first. */
  readonly #lagging = new Map<OutputClient, { bytes: number; readonly since: number }>();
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

  /** Resolves once the total is within the limit. Check again: other clients may have used the room by then. */
  waitForSpace(): Promise<void> {
    return this.isFull ? new Promise((resolve) => this.#waiting.push(resolve)) : Promise.resolve();
  }

  /** Call this when a client's unsent output has changed. */
  update(client: OutputClient): void {
    const bytes = client.outputBytes;
    if (bytes < MIN_COUNTED_BYTES) {
      this.forget(client);
      return;
    }
    const state = this.#lagging.get(client) ?? { bytes: 0, since: Date.now() };
    this.#lagging.set(client, state);
    this.#sizeBytes += bytes - state.bytes;
    state.bytes = bytes;
    if (!this.isFull) {
      this.#wake();
      return;
    }
    this.#timer ??= setTimeout(() => this.#dropStalled(), CHECK_MS).unref();
    for (const oldest of this.#lagging.keys()) {
      if (this.#sizeBytes <= 2 * this.#maxBytes || this.#lagging.size < 2) break;
      this.#drop(oldest);
    }
  }

  forget(client: OutputClient): void {
    const state = this.#lagging.size > 0 && this.#lagging.get(client);
    if (!state) return;
    this.#lagging.delete(client);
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
    for (const [client, { since }] of this.#lagging) {
      if (!this.isFull || Date.now() - since < STALLED_MS) break;
      this.#drop(client);
    }
    this.#timer = this.isFull ? setTimeout(() => this.#dropStalled(), CHECK_MS).unref() : undefined;
  }

  #drop(client: OutputClient): void {
    this.forget(client);
    client.destroy();
    this.#onDropped();
  }
}
