/**
 * Many byte streams between two members, carried by requests of the replication port. Each side has one request under
 * way, with all frames that have gathered since the last. So frames stay in order, and a busy member sends fewer requests.
 *
 *     frame: type (1 byte) | stream (4) | length (4) | payload
 *
 * Nothing is ever sent twice: a request that fails breaks all streams, as a broken TCP connection would.
 */
import { Duplex } from "node:stream";
import { allocate, EMPTY } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";

const FRAMES = ["open", "data", "credit", "rest", "retire", "end", "close", "listen"] as const;
type Frame = (typeof FRAMES)[number];

const HEADER_BYTES = 9;
/** A stream takes no further write while the other side has not read this much. */
const WINDOW_BYTES = 64 * 1024;
const BATCH_BYTES = 512 * 1024;
/** Only a request shows that the other side is gone. */
const PING_MS = 500;

/**
 * Emits `rest` when the server behind it has answered all that was written, or `listen` if its client is also a
 * subscriber. Emits `retire` when the other side has called `retire`.
 */
export class TunnelStream extends Duplex {
  /** The server's side sets this: what to report, unless closing the connection now would interrupt a command. */
  restState: (() => "rest" | "listen" | undefined) | undefined;
  readonly #send: (frame: Frame, payload?: Buffer) => void;
  #sentBytes = 0;
  #receivedBytes = 0;
  /** How much the other side has said that it has read, and how much this one has. */
  #credit = 0;
  #creditGiven = 0;
  #onCredit: (() => void) | undefined;
  #hasEnded = false;

  constructor(send: (frame: Frame, payload?: Buffer) => void) {
    super();
    this.#send = send;
    this.on("error", () => undefined);
  }

  /** Asks the server to answer what it has received, and to close. */
  retire(): void {
    this.#send("retire");
  }

  reportRest(): void {
    const state = this.readableLength + this.writableLength === 0 && this.restState?.();
    if (state) this.#send(state, encodeCount(this.#receivedBytes));
  }

  receive(frame: Frame, payload: Buffer): void {
    if (frame === "data") {
      this.#receivedBytes += payload.length;
      if (this.push(Buffer.from(payload))) this._read();
    } else if (frame === "credit") {
      this.#credit = Number(payload.toString());
      this.#continueWriting();
    } else if (frame === "rest" || frame === "listen") {
      if (Number(payload.toString()) === this.#sentBytes) this.emit(frame);
    } else if (frame === "retire") this.emit("retire");
    else if (frame === "end") {
      this.#hasEnded = true;
      this.push(null);
    } else if (frame === "close") {
      // The last replies may still wait for a slow client.
      if (this.#hasEnded && !this.readableEnded && !this.restState) this.once("end", () => this.destroy());
      else this.destroy();
    }
  }

  override _read(): void {
    if (this.#receivedBytes - this.#creditGiven < WINDOW_BYTES / 2) return;
    this.#creditGiven = this.#receivedBytes;
    this.#send("credit", encodeCount(this.#creditGiven));
  }

  override _write(chunk: Buffer, _: unknown, done: () => void): void {
    for (let at = 0; at < chunk.length; at += WINDOW_BYTES) this.#send("data", chunk.subarray(at, at + WINDOW_BYTES));
    this.#sentBytes += chunk.length;
    this.#onCredit = done;
    this.#continueWriting();
  }

  override _final(done: () => void): void {
    this.#send("end");
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#send("close");
    done(error);
  }

  #continueWriting(): void {
    if (this.#sentBytes - this.#credit >= WINDOW_BYTES) return;
    const done = this.#onCredit;
    this.#onCredit = undefined;
    done?.();
  }
}

const encodeCount = (count: number): Buffer => Buffer.from(String(count));

export interface TunnelEnds {
  /** Resolves once the other side's `receive` has returned. */
  deliver(frames: readonly Buffer[]): Promise<unknown>;
  /** Absent on the side that opens the streams. */
  readonly onStream?: ((stream: TunnelStream, header: Buffer) => void) | undefined;
  onClose(): void;
}

export class Tunnel {
  isClosed = false;
  readonly #ends: TunnelEnds;
  readonly #streams = new Map<number, TunnelStream>();
  /** The streams that may have come to rest since the last request. */
  readonly #active = new Set<number>();
  readonly #outbox: Buffer[] = [];
  readonly #pings = setInterval(() => this.#sendSoon(), PING_MS).unref();
  readonly #onDelivery: (() => void)[] = [];
  #lastId = 0;
  #isSending = false;

  constructor(ends: TunnelEnds) {
    this.#ends = ends;
  }

  open(header: Buffer): TunnelStream {
    this.#enqueue("open", ++this.#lastId, header);
    return this.#add(this.#lastId);
  }

  /** Resolves once the other side has taken the next request, or the tunnel has closed. */
  async roundTrip(): Promise<void> {
    this.#sendSoon();
    if (!this.isClosed) await new Promise<void>((resolve) => this.#onDelivery.push(resolve));
  }

  /** Throws `protocol` for malformed frames. */
  receive(frames: Buffer): void {
    for (let at = 0; at < frames.length;) {
      const start = at + HEADER_BYTES;
      const frame = FRAMES[frames[at] as number];
      const end = start > frames.length ? start : start + frames.readUInt32BE(at + 5);
      if (!frame || end > frames.length) throw new KvStoreError("protocol", "A member has sent a malformed frame.");
      const id = frames.readUInt32BE(at + 1);
      if (frame === "open") this.#ends.onStream?.(this.#add(id), frames.subarray(start, end));
      else this.#streams.get(id)?.receive(frame, frames.subarray(start, end));
      this.#active.add(id);
      at = end;
    }
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    clearInterval(this.#pings);
    for (const stream of this.#streams.values()) stream.destroy();
    for (const resolve of this.#onDelivery.splice(0)) resolve();
    this.#ends.onClose();
  }

  #add(id: number): TunnelStream {
    const stream = new TunnelStream((frame, payload) => this.#enqueue(frame, id, payload));
    this.#streams.set(id, stream);
    return stream.once("close", () => this.#streams.delete(id));
  }

  /** Copies the payload, since a connection uses its buffers again once a write has returned. */
  #enqueue(frame: Frame, id: number, payload: Buffer = EMPTY): void {
    const bytes = allocate(HEADER_BYTES + payload.length);
    bytes[0] = FRAMES.indexOf(frame);
    bytes.writeUInt32BE(id, 1);
    bytes.writeUInt32BE(payload.length, 5);
    bytes.set(payload, HEADER_BYTES);
    this.#outbox.push(bytes);
    this.#active.add(id);
    this.#sendSoon();
  }

  #sendSoon(): void {
    if (this.#isSending || this.isClosed) return;
    this.#isSending = true;
    setImmediate(() => this.#send().catch(() => this.close()));
  }

  async #send(): Promise<void> {
    for (const id of this.#active) this.#streams.get(id)?.reportRest();
    this.#active.clear();
    let count = 0;
    for (let bytes = 0; count < this.#outbox.length && bytes < BATCH_BYTES; count++)
      bytes += (this.#outbox[count] as Buffer).length;
    const waitingCount = this.#onDelivery.length;
    await this.#ends.deliver(this.#outbox.splice(0, count));
    for (const resolve of this.#onDelivery.splice(0, waitingCount)) resolve();
    this.#isSending = false;
    if (this.#outbox.length + this.#onDelivery.length > 0) this.#sendSoon();
  }
}
