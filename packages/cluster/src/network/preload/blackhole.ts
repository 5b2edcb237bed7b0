/**
 * Simulates a TCP connection whose packets are all lost, as in a partition. The kernel's connection stays intact, and
 * this side stops using it: it reads nothing, buffers what the program writes, and defers closing. So one side is
 * enough to block both directions, also if the peer is the API server or the proxy of a Service. When the blackhole
 * ends, the buffered data is sent in order, as it does after TCP's retransmissions.
 */
import { constants } from "node:os";
import { SystemError } from "../errors.ts";
import { ownerOf, type TcpHandle } from "../ports/handles.ts";

type Callback = (error?: Error | null) => void;

/** Writes to the socket, bypassing the blackhole. */
export type Send = (bytes: Buffer, callback: Callback) => void;

/** Writes succeed until this much is buffered, as they do until a kernel's buffer is full. */
const MAX_BUFFERED_BYTES = 1024 * 1024;
/** Linux gives up on data that is not acknowledged after this time (`tcp_retries2`). */
const RETRANSMISSION_MS = 924_600;
/** After the program's delay, libuv lets the kernel send ten keep-alive probes, one each second. */
const KEEP_ALIVE_PROBES_MS = 10_000;
/** How long a connection that the program has closed waits to tell its peer. */
const LINGER_MS = 120_000;
const CHECK_MS = 500;

export interface BlackholeOptions {
  /** Undefined if the program has not turned keep-alive on. */
  readonly keepAliveDelayMs: () => number | undefined;
  /** Called once the blackhole has ended, and its buffer is sent or dropped. */
  readonly onOver: () => void;
}

export class Blackhole {
  /** Whether packets are being lost. After `end`, the blackhole lives on until its buffer has been sent. */
  isActive = false;
  /** Checks for timeouts. It also keeps the process alive, which a handle that has stopped reading does not. */
  readonly timer = setInterval(() => this.#checkTimeout(), CHECK_MS);
  readonly #handle: TcpHandle;
  readonly #options: BlackholeOptions;
  #sinceMs = 0;
  #buffered: Buffer[] = [];
  #bufferedBytes = 0;
  #send: Send | undefined;
  #isSending = false;
  #hasTimedOut = false;
  #isOver = false;
  /** Runs when the buffer has been sent: the callback of a write that did not fit, or the end of the stream. */
  #onFlushed: (() => void) | undefined;
  /** Set once the program has closed the connection. */
  #closing: "close" | "reset" | undefined;

  constructor(handle: TcpHandle, options: BlackholeOptions) {
    this.#handle = handle;
    this.#options = options;
    if (!handle.hasRef()) this.timer.unref();
  }

  begin(): void {
    if (this.isActive) return;
    this.isActive = true;
    this.#sinceMs = performance.now();
    this.#handle.readStop();
  }

  end(): void {
    if (!this.isActive) return;
    this.isActive = false;
    if (this.#closing) this.abandon();
    else {
      if (this.#handle.reading) this.#handle.readStart();
      this.#flush();
    }
  }

  /** Ends the blackhole without sending the buffered data. */
  abandon(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    clearInterval(this.timer);
    this.#buffered = [];
    this.#options.onOver();
    if (this.#closing) this.#handle[this.#closing]();
  }

  write(bytes: Buffer, send: Send, callback: Callback): void {
    this.#send = send;
    this.#buffered.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#bufferedBytes <= MAX_BUFFERED_BYTES) callback();
    else this.#onFlushed = callback;
  }

  afterWrites(next: () => void): void {
    this.#onFlushed = next;
  }

  /** Whether the peer must get RST instead of FIN if the connection is closed now. */
  get isBroken(): boolean {
    return this.#buffered.length > 0 || this.#hasTimedOut;
  }

  /** The program has closed the connection. The peer learns of that when the blackhole ends. */
  closeLater(how: "close" | "reset"): void {
    this.#closing = how;
    this.#buffered = [];
    this.#sinceMs = performance.now();
    this.timer.unref();
  }

  /** One write at a time, because a TLS socket does not accept concurrent writes. */
  #flush(): void {
    if (this.isActive || this.#isSending || this.#isOver) return;
    if (this.#buffered.length === 0) {
      this.abandon();
      this.#onFlushed?.();
      return;
    }
    const bytes = Buffer.concat(this.#buffered.splice(0));
    this.#isSending = true;
    this.#send?.(bytes, (error) => {
      this.#isSending = false;
      this.#bufferedBytes -= bytes.length;
      if (!error) this.#flush();
    });
  }

  #checkTimeout(): void {
    if (!this.isActive || performance.now() - this.#sinceMs < this.#timeoutMs()) return;
    this.#hasTimedOut = true;
    if (this.#closing) this.abandon();
    else ownerOf(this.#handle)?.destroy(new SystemError("read", "ETIMEDOUT", -constants.errno.ETIMEDOUT));
  }

  #timeoutMs(): number {
    if (this.#closing) return LINGER_MS;
    if (this.#bufferedBytes > 0) return RETRANSMISSION_MS;
    return (this.#options.keepAliveDelayMs() ?? Number.POSITIVE_INFINITY) + KEEP_ALIVE_PROBES_MS;
  }
}
