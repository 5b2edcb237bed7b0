/**
 * One-way streams inside a connection. The receiver grants credit, so a fast sender can't fill the connection and hold
 * up messages.
 */
import { deferred } from "./deferred.ts";
import { WireError } from "./errors.ts";

/** Longest piece of a stream in one frame. A heartbeat may have to wait for this much. */
const STREAM_CHUNK_BYTES = 64 << 10;

/** The sender's side: tracks how much may be sent, and how the stream ended. */
export class OutgoingStream {
  #credit: number;
  #wake: (() => void) | undefined;
  #error: Error | undefined;
  #settled = false;
  readonly #resolve: () => void;
  readonly #reject: (reason: Error) => void;
  /** Settles like the receiver's handler. */
  readonly result: Promise<void>;

  constructor(windowBytes: number) {
    this.#credit = windowBytes;
    const { promise, resolve, reject } = deferred<void>();
    this.result = promise;
    promise.catch(() => {});
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** Waits for credit, takes at most `wanted` bytes of it, and returns how many. Throws if the stream has ended. */
  async acquireCredit(wanted: number): Promise<number> {
    while (this.#credit === 0 && !this.#settled) await this.#sleep();
    if (this.#settled) throw this.#error ?? new WireError("aborted", "the receiver ended the stream early");
    const taken = Math.min(wanted, this.#credit, STREAM_CHUNK_BYTES);
    this.#credit -= taken;
    return taken;
  }

  #sleep(): Promise<void> {
    return new Promise((wake) => {
      this.#wake = wake;
    });
  }

  addCredit(bytes: number): void {
    this.#credit += bytes;
    this.#wake?.();
  }

  settle(error?: Error): void {
    if (this.#settled) return;
    this.#settled = true;
    this.#error = error;
    if (error) this.#reject(error);
    else this.#resolve();
    this.#wake?.();
  }
}

/** The receiver's side: an async iterable that grants new credit as chunks are taken. */
export class IncomingStream implements AsyncIterable<Buffer> {
  readonly #queue: Buffer[] = [];
  readonly #returnCredit: (bytes: number) => void;
  readonly #windowBytes: number;
  #queuedBytes = 0;
  #owedBytes = 0;
  #ended = false;
  #error: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(windowBytes: number, returnCredit: (bytes: number) => void) {
    this.#windowBytes = windowBytes;
    this.#returnCredit = returnCredit;
  }

  /** Throws if the sender exceeds its credit: a faulty peer must not fill this side's memory. */
  push(chunk: Buffer): void {
    if (this.#ended) return;
    this.#queuedBytes += chunk.length;
    if (this.#queuedBytes > this.#windowBytes) throw new WireError("protocol", "a stream went beyond its credit");
    this.#queue.push(chunk);
    this.#wake?.();
  }

  end(error?: Error): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#error = error;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Buffer> {
    while (true) {
      const chunk = this.#queue.shift();
      if (chunk) {
        this.#onConsumed(chunk.length);
        yield chunk;
      } else if (this.#error) throw this.#error;
      else if (this.#ended) return;
      else await this.#sleep();
    }
  }

  #sleep(): Promise<void> {
    return new Promise((wake) => {
      this.#wake = wake;
    });
  }

  #onConsumed(bytes: number): void {
    this.#queuedBytes -= bytes;
    this.#owedBytes += bytes;
    // Return credit a quarter of the window at a time, to send fewer frames.
    if (this.#owedBytes * 4 < this.#windowBytes || this.#ended) return;
    this.#returnCredit(this.#owedBytes);
    this.#owedBytes = 0;
  }
}
