/** One stream of a SPDY/3.1 connection, as a Node.js Duplex. */
import { Duplex } from "node:stream";
import { StreamError } from "../errors.ts";
import type { Headers } from "./headers.ts";

/** Data is sent in pieces of this size, so that streams take turns. */
const MAX_PIECE_BYTES = 32 * 1024;
/** If this many received bytes are waiting to be read, the whole connection is paused. */
const RECEIVE_BUFFER_BYTES = 256 * 1024;
/** The initial window of SPDY/3. */
export const DEFAULT_WINDOW_BYTES = 64 * 1024;
/** After this many bytes were read, the peer gets a WINDOW_UPDATE. */
const WINDOW_UPDATE_BYTES = 32 * 1024;

/** What a stream needs from its connection. */
export interface StreamTransport {
  /** Calls `sent` when more data can be sent. */
  sendData(streamId: number, data: Buffer, fin: boolean, sent: () => void): void;
  sendReset(streamId: number): void;
  sendWindowUpdate(streamId: number, deltaBytes: number): void;
  /** How many bytes the peer allows to be unacknowledged. Undefined while the peer does not use flow control. */
  windowBytes(): number | undefined;
  closed(streamId: number): void;
}

/** Ending it sends FIN, and the other direction stays open. Destroying it sends a reset. */
export class SpdyStream extends Duplex {
  readonly id: number;
  readonly headers: Headers;
  readonly #transport: StreamTransport;
  /** The bytes that were sent, minus those that the peer has acknowledged with WINDOW_UPDATE. */
  #unacknowledged = 0;
  #consumed = 0;
  #isFinished = { sending: false, receiving: false };
  #onWindowOpened: (() => void) | undefined;
  #onDrained: (() => void) | undefined;

  constructor(id: number, headers: Headers, transport: StreamTransport) {
    super({ allowHalfOpen: true, readableHighWaterMark: RECEIVE_BUFFER_BYTES });
    this.id = id;
    this.headers = headers;
    this.#transport = transport;
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    if (chunk.length === 0) {
      done();
      return;
    }
    const size = Math.min(chunk.length, MAX_PIECE_BYTES, this.#remainingWindowBytes());
    const rest = chunk.subarray(size);
    const next = rest.length === 0 ? () => done() : () => this._write(rest, "", done);
    if (size === 0) {
      this.#onWindowOpened = next;
      return;
    }
    this.#unacknowledged += size;
    this.#transport.sendData(this.id, chunk.subarray(0, size), false, next);
  }

  override _final(done: () => void): void {
    this.#transport.sendData(this.id, Buffer.alloc(0), true, done);
    this.#finish("sending");
  }

  override _read(): void {
    const drained = this.#onDrained;
    this.#onDrained = undefined;
    drained?.();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.#isFinished.sending || !this.#isFinished.receiving) this.#transport.sendReset(this.id);
    this.#transport.closed(this.id);
    this._read(); // wakes a `receive` that waits for room
    done(error);
  }

  /** Receives data from the peer. Resolves when there is room for more. */
  async receive(data: Buffer, fin: boolean): Promise<void> {
    if (this.#isFinished.receiving || this.destroyed) return;
    const hasRoom = data.length === 0 || this.push(data);
    if (fin) return this.receiveEnd();
    if (!hasRoom && !this.destroyed) await this.#waitForRoom();
    this.#acknowledge(data.length);
  }

  #waitForRoom(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve;
    });
  }

  receiveEnd(): void {
    if (this.#isFinished.receiving) return;
    this.push(null);
    this.#finish("receiving");
  }

  /** Called if the peer resets this stream, or if the connection is closed. */
  receiveReset(reason: string): void {
    this.#isFinished = { sending: true, receiving: true };
    this.destroy(this.readableEnded ? undefined : new StreamError("Reset", reason));
  }

  receiveWindow(deltaBytes: number): void {
    this.#unacknowledged -= deltaBytes;
    const resume = this.#onWindowOpened;
    this.#onWindowOpened = undefined;
    resume?.();
  }

  #remainingWindowBytes(): number {
    const window = this.#transport.windowBytes();
    return window === undefined ? Number.POSITIVE_INFINITY : Math.max(0, window - this.#unacknowledged);
  }

  #acknowledge(bytes: number): void {
    this.#consumed += bytes;
    if (this.#consumed < WINDOW_UPDATE_BYTES) return;
    this.#transport.sendWindowUpdate(this.id, this.#consumed);
    this.#consumed = 0;
  }

  #finish(direction: "sending" | "receiving"): void {
    this.#isFinished[direction] = true;
    if (this.#isFinished.sending && this.#isFinished.receiving) this.#transport.closed(this.id);
  }
}
