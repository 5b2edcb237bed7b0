/**
 * Pipes a client's connection to the new primary, and closes it when the client is least likely to notice. A library
 * that finds its connection closed between two commands opens another. One that waits for a reply reports an error.
 */
import type { Duplex } from "node:stream";
import type { TunnelStream } from "./tunnel.ts";

/** After such a pause, a client is not in the middle of a series of commands. */
const QUIET_MS = 20;
/** A client that makes no such pause for this long is disconnected together with its next reply. */
const MAX_WAIT_FOR_QUIET_MS = 1000;
/** For a client that keeps its side open. */
const LINGER_MS = 1000;

export class Relay {
  isSubscriber = false;
  isFetcher = false;
  readonly #client: Duplex;
  readonly #primary: TunnelStream;
  #closesFrom: number;
  #restingSince: number | undefined;
  #isEnding = false;
  #holdsLastReply = false;

  /** `closesFrom` is a time of `performance.now()`. */
  constructor(client: Duplex, unanswered: readonly Buffer[], primary: TunnelStream, closesFrom: number) {
    this.#client = client;
    this.#primary = primary;
    this.#closesFrom = closesFrom;
    primary.on("data", (chunk) => this.#reply(chunk));
    primary.on("drain", () => client.resume());
    primary.on("rest", () => this.#onRest(false));
    primary.on("listen", () => this.#onRest(true));
    primary.on("end", () => this.#close());
    primary.on("close", () => this.#close());
    client.on("data", (chunk) => this.#forward(chunk));
    client.on("drain", () => primary.resume());
    client.on("end", () => primary.end());
    client.on("close", () => primary.destroy());
    // After two switchovers in a row, the client is another member's relay.
    client.on("retire", () => this.retire());
    client.resume();
    for (const chunk of unanswered) this.#forward(chunk);
    if (client.readableEnded) primary.end();
  }

  get isClosed(): boolean {
    return this.#client.destroyed || this.#client.writableFinished;
  }

  /** Whether the primary may still have something to do for this client. */
  get isBusy(): boolean {
    return !this.#primary.destroyed && !this.isSubscriber && this.#restingSince === undefined;
  }

  get hasLeftPrimary(): boolean {
    return this.#primary.destroyed;
  }

  /** Leaves the primary at the next rest. The client gets that reply, and the end of its connection, at `release`. */
  holdLastReply(): void {
    this.#holdsLastReply = true;
  }

  release(): void {
    this.#holdsLastReply = false;
    if (this.hasLeftPrimary) this.#close();
  }

  keepOpenUntil(time: number): void {
    this.#closesFrom = Math.max(this.#closesFrom, time);
  }

  closeIfQuiet(now: number): void {
    if (now >= this.#closesFrom && now - (this.#restingSince ?? now) >= QUIET_MS) this.#close();
  }

  /** Forwards no more requests. The primary answers those that it has, so none is carried out without a reply. */
  retire(): void {
    this.#isEnding = true;
    this.#primary.retire();
  }

  #reply(chunk: Buffer): void {
    if (this.#client.writableEnded) return;
    if (this.#holdsLastReply) {
      // Only the frames after a reply tell whether it is the last.
      this.#client.cork();
      setImmediate(() => this.hasLeftPrimary || this.#client.uncork());
    }
    if (!this.#client.write(chunk)) this.#primary.pause();
  }

  #forward(chunk: Buffer): void {
    if (this.#isEnding || chunk.length === 0) return;
    this.#restingSince = undefined;
    if (!this.#primary.write(chunk)) this.#client.pause();
  }

  #onRest(isSubscriber: boolean): void {
    this.isSubscriber = isSubscriber;
    if (this.#primary.readableLength + this.#primary.writableLength > 0) return;
    const now = performance.now();
    this.#restingSince ??= now;
    if (!isSubscriber && (this.#holdsLastReply || now >= this.#closesFrom + MAX_WAIT_FOR_QUIET_MS)) this.#close();
  }

  #close(): void {
    this.#isEnding = true;
    this.#primary.destroy();
    if (this.#client.writableEnded || this.#holdsLastReply) return;
    this.#client.resume().end(() => setTimeout(() => this.#client.destroy(), LINGER_MS).unref());
  }
}
