/** One ZeroMQ subscriber's connection: its topics and its send queue. */
import type { Socket } from "node:net";
import { BlockchainError } from "../errors.ts";
import { Decoder, encodeCommand, greeting, type Received, ready } from "./zmtp.ts";

const HANDSHAKE_MS = 30_000;
const MAX_TOPICS = 100;
/** The limit of one subscriber's send queue: two of the largest blocks, whole and as single transactions. */
const MAX_WAITING_BYTES = 16 * 2 ** 20;
const PING_TTL_BYTES = 2;

const malformed = (message: string): BlockchainError => new BlockchainError("malformed", message);

export class Subscriber {
  readonly #socket: Socket;
  readonly #decoder = new Decoder();
  /** The number of subscriptions to each topic prefix. */
  readonly #topics = new Map<string, number>();
  #isReady = false;
  #queued = 0;
  #queuedBeforeThisTurn = 0;
  #isCorked = false;

  /** `onGone` is told why the connection ended, if the other side broke the protocol. */
  constructor(socket: Socket, onGone: (reason: string | undefined) => void) {
    this.#socket = socket;
    let reason: string | undefined;
    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_MS);
    socket.on("data", (chunk: Buffer) => {
      try {
        for (const each of this.#decoder.push(chunk)) this.#handle(each);
        if (this.#isReady) clearTimeout(timer);
      } catch (error) {
        reason = (error as Error).message;
        socket.destroy();
      }
    });
    socket.on("error", () => undefined);
    socket.on("close", () => {
      clearTimeout(timer);
      onGone(reason);
    });
    socket.write(Buffer.concat([greeting, ready]));
  }

  wants(topic: string): boolean {
    return this.#isReady && [...this.#topics.keys()].some((prefix) => topic.startsWith(prefix));
  }

  /**
   * Sends a message, or drops it if the subscriber is behind: `highWaterMark` messages were waiting for it before this
   * turn of the event loop (0: any number), or too many bytes are. The messages of this turn don't count, since a block
   * brings thousands before the socket can send the first.
   */
  send(message: Buffer, highWaterMark: number): void {
    this.#cork();
    const isBehind = highWaterMark > 0 && this.#queuedBeforeThisTurn >= highWaterMark;
    if (isBehind || this.#socket.writableLength > MAX_WAITING_BYTES) return;
    this.#queued++;
    this.#socket.write(message, () => {
      this.#queued--;
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Collects the messages of one turn, so that they take one system call. */
  #cork(): void {
    if (this.#isCorked) return;
    this.#isCorked = true;
    this.#queuedBeforeThisTurn = this.#queued;
    this.#socket.cork();
    setImmediate(() => {
      this.#isCorked = false;
      this.#socket.uncork();
    });
  }

  #handle(received: Received): void {
    if (!this.#isReady) this.#shakeHands(received);
    // Subscriptions are commands since ZMTP 3.1, and messages in 3.0: a byte for on or off, then the topic.
    else if (received.kind === "message") {
      const [first] = received.body;
      if (first === 1 || first === 0) this.#subscribe(received.body.subarray(1), first === 1);
    } else if (received.name === "SUBSCRIBE") this.#subscribe(received.data, true);
    else if (received.name === "CANCEL") this.#subscribe(received.data, false);
    // A subscriber that does not read gets no more pongs.
    else if (received.name === "PING" && this.#socket.writableLength <= MAX_WAITING_BYTES)
      this.#socket.write(encodeCommand("PONG", received.data.subarray(PING_TTL_BYTES)));
  }

  #shakeHands(received: Received): void {
    if (received.kind !== "command" || received.name !== "READY") throw malformed("it does not say READY");
    if (!/Socket-Type\0\0\0.X?SUB/s.test(received.data.toString("latin1"))) throw malformed("it is not a subscriber");
    this.#isReady = true;
  }

  #subscribe(prefix: Buffer, isOn: boolean): void {
    const topic = prefix.toString("latin1");
    const count = (this.#topics.get(topic) ?? 0) + (isOn ? 1 : -1);
    if (count > 0) this.#topics.set(topic, count);
    else this.#topics.delete(topic);
    if (this.#topics.size > MAX_TOPICS) throw malformed(`it subscribes to more than ${MAX_TOPICS} topics`);
  }
}
