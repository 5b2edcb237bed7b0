/**
 * Limits the memory that all clients together take for incomplete requests and queued transactions. Each client has
 * limits of its own, but a thousand clients that reach them would use up all memory. Beyond the limit, the client that
 * takes the most is disconnected, like in Redis' client eviction.
 */
import { getHeapStatistics } from "node:v8";

export interface InputClient {
  readonly inputBytes: number;
  destroy(): void;
}

/** A quarter of Node's heap limit. A single request of the largest size always fits. */
export const defaultInputBudgetBytes = (): number => getHeapStatistics().heap_size_limit / 4;

export class InputBudget {
  readonly #maxBytes: number;
  readonly #bytesByClient = new Map<InputClient, number>();
  #sizeBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Call this when a client's memory use may have changed. Returns the client that was disconnected, if any. */
  update(client: InputClient): InputClient | undefined {
    const { inputBytes } = client;
    if (inputBytes === 0 && this.#bytesByClient.size === 0) return undefined;
    this.#sizeBytes += inputBytes - (this.#bytesByClient.get(client) ?? 0);
    if (inputBytes > 0) this.#bytesByClient.set(client, inputBytes);
    else this.#bytesByClient.delete(client);
    if (this.#sizeBytes <= this.#maxBytes || this.#bytesByClient.size < 2) return undefined;
    const [largest] = [...this.#bytesByClient].reduce((a, b) => (b[1] > a[1] ? b : a));
    this.forget(largest);
    largest.destroy();
    return largest;
  }

  forget(client: InputClient): void {
    this.#sizeBytes -= this.#bytesByClient.get(client) ?? 0;
    this.#bytesByClient.delete(client);
  }
}
