/** One gRPC call on an HTTP/2 stream: length-prefixed messages in both directions, and a status in the trailers. */

import { type Chunks, measure, PAUSE } from "../../proto/chunked.ts";
import { grpc, refusals, refuse } from "../../refusals.ts";
import type { LargeResponse } from "../large-response.ts";
import { ResponseQueue } from "../response-queue.ts";
import { statusOf } from "../status.ts";
import { flag, frameType, HEAD_BYTES, writeHead } from "./frames.ts";
import { GrowingBuffer } from "./growing-buffer.ts";
import { PREFIX_BYTES, responseHeaders, trailers, unaryResponse } from "./replies.ts";
import { Stream, type StreamHandler, totalLength } from "./stream.ts";

export interface CallHandler extends StreamHandler {
  message(body: Buffer): void;
}

/**
 * The longest message that gRPC's clients accept.
 * @limit whitewater: one gRPC response | the call is refused. Set a `limit`, or use `RangeStream`
 */
const MAX_ANSWER_BYTES = 2 ** 31 - 1;

export class Call extends Stream<CallHandler> {
  /** Bytes of a message that is not complete yet. */
  readonly #buffered = new GrowingBuffer();
  /** Bytes needed before anything can be decoded: a prefix, or the message that it announced. */
  #neededBytes = PREFIX_BYTES;
  /** Created for the first large response. */
  #responseQueue: ResponseQueue | undefined;

  get path(): string {
    return this.headers.get(":path") ?? "";
  }

  receive(bytes: Buffer): void {
    let rest = bytes;
    if (this.#buffered.length > 0) {
      this.#buffer(bytes);
      if (this.#buffered.length < this.#neededBytes) return;
      this.connection.charge(-this.#buffered.sizeBytes);
      rest = this.#buffered.take();
    }
    while (rest.length >= this.#neededBytes && !this.isClosed) rest = this.#consumeMessage(rest);
    if (rest.length > 0 && !this.isClosed) this.#buffer(rest);
  }

  #buffer(bytes: Buffer): void {
    const before = this.#buffered.sizeBytes;
    this.#buffered.add(bytes, this.#neededBytes);
    this.connection.charge(this.#buffered.sizeBytes - before);
    if (!this.connection.hasRoomFor(0)) this.#refuseOverBudget();
  }

  #refuseOverBudget(): void {
    this.end(...refusals["answers-unread"]);
  }

  /** Consumes a length prefix or a whole message, for which `bytes` is long enough. Returns the remaining bytes. */
  #consumeMessage(bytes: Buffer): Buffer {
    if (this.#neededBytes === PREFIX_BYTES) {
      const length = bytes.readUInt32BE(1);
      if (bytes[0] !== 0)
        this.end(grpc.unimplemented, "grpc: Decompressor is not installed for the message's encoding");
      else if (length > this.connection.limits.maxMessageBytes) this.#tooLarge(length);
      else this.#neededBytes = PREFIX_BYTES + length;
      // Unless the message is empty or refused, it is consumed by a later call.
      if (this.#neededBytes > PREFIX_BYTES) return bytes;
    }
    const needed = this.#neededBytes;
    this.#neededBytes = PREFIX_BYTES;
    if (!this.isClosed) this.handler?.message(bytes.subarray(PREFIX_BYTES, needed));
    return bytes.subarray(needed);
  }

  protected override inputEnded(): void {
    if (this.#buffered.length > 0) this.end(grpc.internal, "grpc: a message that ends too early");
    else super.inputEnded();
  }

  /** Sends a message, given in parts. Returns false for back-pressure: it is queued, but wait for `drained`. */
  send(...parts: readonly Buffer[]): boolean {
    if (this.isClosed || this.finalFrame !== undefined) return true;
    if (this.#responseQueue?.isBusy === true)
      return this.#responseQueue.addBytes([prefixOf(totalLength(parts)), ...parts]);
    this.#sendHeaders();
    const size = PREFIX_BYTES + totalLength(parts);
    if (this.canSendNow(size)) this.sendNow(framed(this.id, parts, size), size);
    else for (const part of [prefixOf(totalLength(parts)), ...parts]) this.enqueue(part);
    return this.hasRoom();
  }

  /** Like `send`, for a response that is encoded in chunks as the client reads. */
  sendLarge(large: LargeResponse): boolean {
    if (this.isClosed || this.finalFrame !== undefined) return true;
    this.#responseQueue ??= new ResponseQueue({
      write: (bytes) => {
        this.#sendHeaders();
        this.enqueue(bytes);
        return this.hasRoom();
      },
      charge: (bytes) => this.charge(bytes),
      drained: () => super.drained(),
      fail: (error) => this.end(statusOf(error).code, statusOf(error).message),
    });
    return this.#responseQueue.add(chunksOf(large), large.pinRevisions);
  }

  #sendHeaders(): void {
    if (!this.hasSentHeaders) this.connection.write(responseHeaders(this.id));
    this.hasSentHeaders = true;
  }

  protected override drained(): void {
    if (this.#responseQueue === undefined) super.drained();
    else this.#responseQueue.drained();
  }

  /** Sends the only answer of a unary call, in one piece if the windows allow it. */
  respond(message: Buffer): void {
    if (this.isClosed) return;
    const size = message.length + PREFIX_BYTES;
    if (this.hasSentHeaders || !this.canSendNow(size)) {
      this.#respondInParts(message);
      return;
    }
    this.outcome = grpc.ok;
    this.sendNow(unaryResponse(this.id, message), size);
    this.close();
  }

  #respondInParts(message: Buffer): void {
    if (!this.connection.hasRoomFor(message.length)) {
      this.#refuseOverBudget();
      return;
    }
    this.send(message);
    this.end(grpc.ok, "");
  }

  end(status: number, message: string): void {
    if (this.#responseQueue?.isBusy === true) this.#responseQueue.after(() => this.#endNow(status, message));
    else this.#endNow(status, message);
  }

  #endNow(status: number, message: string): void {
    if (this.isClosed || this.finalFrame !== undefined) return;
    this.outcome = status;
    this.finalFrame = trailers(this.id, status, message, !this.hasSentHeaders);
    this.hasSentHeaders = true;
    this.pump();
  }

  protected override release(): void {
    this.connection.charge(-this.#buffered.sizeBytes);
    this.#buffered.take();
    this.#responseQueue?.close();
    super.release();
  }

  #tooLarge(length: number): void {
    const { maxMessageBytes } = this.connection.limits;
    this.end(grpc.exhausted, `grpc: received message larger than max (${length} vs. ${maxMessageBytes})`);
  }
}

/** A message in one frame. `size` includes its prefix. */
function framed(stream: number, parts: readonly Buffer[], size: number): Buffer {
  const buffer = Buffer.allocUnsafe(HEAD_BYTES + size);
  writeHead(buffer, size, frameType.data, 0, stream);
  buffer[HEAD_BYTES] = 0;
  buffer.writeUInt32BE(size - PREFIX_BYTES, HEAD_BYTES + 1);
  let offset = HEAD_BYTES + PREFIX_BYTES;
  for (const part of parts) {
    buffer.set(part, offset);
    offset += part.length;
  }
  return buffer;
}

function* chunksOf({ type, messages }: LargeResponse): Chunks {
  for (const draft of messages) {
    if (draft === undefined) {
      yield PAUSE;
      continue;
    }
    const measured = yield* measure(type, draft);
    if (measured.sizeBytes > MAX_ANSWER_BYTES) throw refuse("answer-too-large");
    yield prefixOf(measured.sizeBytes);
    yield* measured.chunks();
  }
}

function prefixOf(length: number): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(length, 1);
  return prefix;
}

export const endsStream = (flags: number): boolean => (flags & flag.endStream) !== 0;

/** What a method needs of its call, which may arrive in gRPC's frames or as JSON through the gateway. */
export type ServerCall = Pick<
  Call,
  | "path"
  | "headers"
  | "isClosed"
  | "outcome"
  | "handler"
  | "beginWork"
  | "endWork"
  | "reserve"
  | "send"
  | "sendLarge"
  | "respond"
  | "end"
>;
