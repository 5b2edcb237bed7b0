/**
 * One SPDY/3.1 connection over any byte stream, as client or server.
 *
 * Flow control. The specification defines a window for each stream. But moby/spdystream, which kubectl uses, sends no
 * WINDOW_UPDATE, so a sender that waits for it would wait forever. Therefore windows are only respected once the peer
 * uses them (it sends a WINDOW_UPDATE, or an initial window in SETTINGS). Until then, only the back-pressure of the
 * transport slows down the sender. In the other direction, if a stream is not read and its buffer is full, the whole
 * connection stops. As in Kubernetes, this can delay other streams, but it limits the memory whatever the peer does.
 */
import { EventEmitter } from "node:events";
import type { Duplex } from "node:stream";
import { StreamError } from "../errors.ts";
import { encodeFrame, type Frame, rstStatus } from "./frames.ts";
import { HeaderCodec, type Headers } from "./headers.ts";
import { FrameParser } from "./parser.ts";
import { DEFAULT_WINDOW_BYTES, SpdyStream, type StreamTransport } from "./stream.ts";

/** How many streams can be open at the same time. Further ones are refused. */
const MAX_STREAMS = 1000;
const LINGER_MS = 10_000;
const GO_AWAY_PROTOCOL_ERROR = 1;
/** The limit for unsent data. A peer that sends many requests (PING) without reading the answers is disconnected. */
const MAX_UNSENT_BYTES = 16 << 20;

interface Events {
  /** The peer opened a stream, which was accepted. */
  stream: [SpdyStream];
  /** The connection is closed and all its streams are destroyed. */
  close: [];
}

export class SpdyConnection extends EventEmitter<Events> {
  readonly #transport: Duplex;
  readonly #parser = new FrameParser();
  readonly #codec = new HeaderCodec();
  readonly #streams = new Map<number, SpdyStream>();
  readonly #isServer: boolean;
  #nextId: number;
  #lastPeerId = 0;
  #peerWindowBytes: number | undefined;
  /** Header blocks must be sent in the order in which they were compressed. */
  #sending: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(transport: Duplex, role: "server" | "client") {
    super();
    this.#transport = transport;
    this.#isServer = role === "server";
    this.#nextId = this.#isServer ? 2 : 1;
    transport.on("error", () => this.close());
    transport.once("close", () => this.close());
    // Start later, so that the caller can add listeners for streams first.
    setImmediate(() => void this.#run());
  }

  /** Opens a stream to the peer. */
  open(headers: Headers): SpdyStream {
    const id = this.#nextId;
    this.#nextId += 2;
    const stream = this.#track(id, headers);
    this.#sendHeaders(async () => ({
      type: "synStream",
      streamId: id,
      fin: false,
      headers: await this.#codec.encode(headers),
    }));
    return stream;
  }

  /**
   * Sends everything that was written, then waits up to `LINGER_MS` for the peer to close the connection. If the
   * transport ended first, kubectl would discard data that it has received but not read yet.
   */
  async end(): Promise<void> {
    await this.#sending;
    if (this.#isClosed) return;
    const timer = setTimeout(() => {
      this.#send({ type: "goAway", lastStreamId: this.#lastPeerId, status: 0 });
      this.#transport.end();
    }, LINGER_MS).unref();
    await new Promise<void>((resolve) => void this.once("close", resolve));
    clearTimeout(timer);
  }

  /** Closes the connection at once and discards everything. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const stream of [...this.#streams.values()]) stream.receiveReset("the connection ended");
    this.#codec.close();
    this.#transport.destroy();
    this.emit("close");
  }

  async #run(): Promise<void> {
    try {
      for await (const chunk of this.#transport as AsyncIterable<Buffer>) if (!(await this.#receiveAll(chunk))) break;
    } catch {
      // The transport failed; its "error" event has already reported this.
    }
    this.close();
  }

  /** Returns false if the peer violated the protocol. The peer has been told. */
  async #receiveAll(chunk: Buffer): Promise<boolean> {
    try {
      for (const frame of this.#parser.push(chunk)) await this.#receive(frame);
      return true;
    } catch (error) {
      if (!(error instanceof StreamError)) throw error;
      this.#send({ type: "goAway", lastStreamId: this.#lastPeerId, status: GO_AWAY_PROTOCOL_ERROR });
      return false;
    }
  }

  async #receive(frame: Frame): Promise<void> {
    switch (frame.type) {
      case "synStream":
        return this.#accept(frame.streamId, await this.#codec.decode(frame.headers), frame.fin);
      case "synReply":
      case "headers":
        // These headers are not needed, but decoding them keeps the compression state in sync.
        await this.#codec.decode(frame.headers);
        if (frame.fin) this.#streams.get(frame.streamId)?.receiveEnd();
        return;
      case "data":
        return this.#receiveData(frame.streamId, frame.data, frame.fin);
      case "rstStream":
        return this.#streams.get(frame.streamId)?.receiveReset(`the peer reset the stream (status ${frame.status})`);
      case "windowUpdate":
        this.#peerWindowBytes ??= DEFAULT_WINDOW_BYTES;
        return this.#streams.get(frame.streamId)?.receiveWindow(frame.deltaBytes);
      case "settings":
        this.#peerWindowBytes = frame.initialWindowBytes ?? this.#peerWindowBytes;
        return;
      case "ping":
        // Pings of the client have odd ids, those of the server even ones. Don't answer the answer to our own ping.
        if ((frame.id % 2 === 1) === this.#isServer) this.#send(frame);
        return;
      case "goAway":
      case "unknown":
        return;
    }
  }

  #accept(id: number, headers: Headers, fin: boolean): void {
    const isPeerStream = (id % 2 === 1) === this.#isServer;
    if (!isPeerStream || id <= this.#lastPeerId)
      throw new StreamError("Protocol", `SPDY stream id ${id} is out of order`);
    this.#lastPeerId = id;
    if (this.#streams.size >= MAX_STREAMS) {
      this.#send({ type: "rstStream", streamId: id, status: rstStatus.refusedStream });
      return;
    }
    const stream = this.#track(id, headers);
    this.#sendHeaders(async () => ({
      type: "synReply",
      streamId: id,
      fin: false,
      headers: await this.#codec.encode({}),
    }));
    this.emit("stream", stream);
    if (fin) stream.receiveEnd();
  }

  async #receiveData(id: number, data: Buffer, fin: boolean): Promise<void> {
    const stream = this.#streams.get(id);
    if (stream) await stream.receive(data, fin);
    else if (id > this.#lastPeerId) this.#send({ type: "rstStream", streamId: id, status: rstStatus.invalidStream });
  }

  #track(id: number, headers: Headers): SpdyStream {
    const stream = new SpdyStream(id, headers, this.#streamTransport);
    // The user of a stream should handle a reset. But if nobody does, the process must not crash.
    stream.on("error", () => {});
    this.#streams.set(id, stream);
    return stream;
  }

  readonly #streamTransport: StreamTransport = {
    sendData: (streamId, data, fin, onSent) => {
      // Send it after the SYN_STREAM of this stream.
      this.#sending = this.#sending.then(() => this.#sendWithCallback({ type: "data", streamId, data, fin }, onSent));
    },
    sendReset: (streamId) => {
      this.#sending = this.#sending.then(() => {
        this.#send({ type: "rstStream", streamId, status: rstStatus.cancel });
      });
    },
    sendWindowUpdate: (streamId, deltaBytes) => this.#send({ type: "windowUpdate", streamId, deltaBytes }),
    windowBytes: () => this.#peerWindowBytes,
    closed: (streamId) => void this.#streams.delete(streamId),
  };

  #sendHeaders(makeFrame: () => Promise<Parameters<typeof encodeFrame>[0]>): void {
    this.#sending = this.#sending.then(async () => {
      if (!this.#isClosed) this.#send(await makeFrame());
    });
    this.#sending = this.#sending.catch(() => this.close());
  }

  /** Returns false for back-pressure: the transport will emit "drain". */
  #send(frame: Parameters<typeof encodeFrame>[0]): boolean {
    if (!this.#transport.writable) return true;
    const hasRoom = this.#transport.write(encodeFrame(frame));
    if (this.#transport.writableLength > MAX_UNSENT_BYTES) this.close();
    return hasRoom;
  }

  #sendWithCallback(frame: Parameters<typeof encodeFrame>[0], onSent: () => void): void {
    if (this.#send(frame) || this.#isClosed) onSent();
    else this.#transport.once("drain", onSent);
  }
}
