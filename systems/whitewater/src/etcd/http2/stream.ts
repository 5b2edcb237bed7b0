/** The base class of an HTTP/2 stream (one request and its response): flow control, send queue and closing. */
import { grpc, refuse } from "../../refusals.ts";
import { FRAME_BYTES, frameType, HEAD_BYTES, writeHead } from "./frames.ts";
import type { Http2Limits } from "./limits.ts";

/** What a stream needs of its connection. */
export interface StreamConnection {
  readonly limits: Http2Limits;
  sendWindow: number;
  /** Whether the client must read before more is sent. */
  readonly isCongested: boolean;
  /** Whether the client's memory budget allows this many more bytes. */
  hasRoomFor(bytes: number): boolean;
  write(bytes: Buffer): void;
  /** Like `write`, but counts as useful traffic in statistics and rate limits. */
  writeResponse(...parts: readonly Buffer[]): void;
  /** Call this when the stream no longer needs the connection. */
  finished(stream: Stream): void;
  waitForWindow(stream: Stream): void;
  /** Charges bytes to the client's memory budget, or releases them if negative. */
  charge(bytes: number): void;
  /** Adjusts the count of cancelled calls that are still being processed. */
  countCancelled(calls: 1 | -1): void;
}

export interface StreamHandler {
  /** Called when the client has sent everything. */
  ended(): void;
  /** Called when the stream is over, for whatever reason. Nothing may be sent any more. */
  closed(): void;
  /** Called when there is room again, after a `send` or `write` that returned false. */
  drained?(): void;
}

/** Memory that a stream takes besides its headers. */
const OVERHEAD_BYTES = 2048;

export abstract class Stream<H extends StreamHandler = StreamHandler> {
  readonly id: number;
  readonly headers: ReadonlyMap<string, string>;
  handler: H | undefined;
  /** How many bytes the client still accepts for this stream. */
  sendWindow: number;
  /** Bytes that we have received, but not yet returned to the client's window. */
  unacknowledged = 0;
  isEndedByClient = false;
  isClosed = false;
  /** The gRPC code with which it ends. */
  outcome: number = grpc.canceled;
  protected readonly connection: StreamConnection;
  protected hasSentHeaders = false;
  /** The frame that ends the answer, once it is known. */
  protected finalFrame: Buffer | undefined;
  readonly #overheadBytes: number;
  #isWorking = false;
  /** Whether the client left while work was under way. */
  #isCancelledInFlight = false;
  /** Bytes reserved for the answer that is being made. */
  #reservedBytes = 0;
  readonly #queue: Buffer[] = [];
  #queuedBytes = 0;
  #wantsDrain = false;

  constructor(id: number, headers: ReadonlyMap<string, string>, connection: StreamConnection, sendWindow: number) {
    this.id = id;
    this.headers = headers;
    this.connection = connection;
    this.sendWindow = sendWindow;
    this.#overheadBytes = OVERHEAD_BYTES;
    for (const [name, value] of headers) this.#overheadBytes += name.length + value.length;
    connection.charge(this.#overheadBytes);
  }

  /** Whether response headers were sent. */
  get hasAnswered(): boolean {
    return this.hasSentHeaders;
  }

  /** Receives a part of what the client sends. */
  abstract receive(bytes: Buffer): void;

  endedByClient(): void {
    this.isEndedByClient = true;
    if (!this.isClosed) this.inputEnded();
  }

  protected inputEnded(): void {
    this.handler?.ended();
  }

  /** Call this when work on the answer begins. Until `endWork`, the stream counts against limits even if cancelled. */
  beginWork(): void {
    this.#isWorking = true;
  }

  /** Charges bytes to the client's memory budget until `endWork`. Throws WhitewaterError `answers-unread`. */
  reserve(bytes: number): void {
    if (!this.connection.hasRoomFor(bytes)) throw refuse("answers-unread");
    this.#reservedBytes += bytes;
    this.connection.charge(bytes);
  }

  /** Charges bytes buffered outside this stream to the client's memory budget, or releases them if negative. */
  charge(bytes: number): void {
    this.connection.charge(bytes);
  }

  endWork(): void {
    this.#isWorking = false;
    this.connection.charge(-this.#reservedBytes);
    this.#reservedBytes = 0;
    if (!this.isClosed) return;
    this.connection.charge(-this.#overheadBytes);
    if (this.#isCancelledInFlight) this.connection.countCancelled(-1);
  }

  /** Called when the connection is gone, or when the client cancelled the stream. */
  abandon(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.release();
    this.#isCancelledInFlight = this.#isWorking;
    if (this.#isCancelledInFlight) this.connection.countCancelled(1);
    this.handler?.closed();
  }

  /** Sends as much as the windows allow. */
  pump(): void {
    const { connection } = this;
    while (this.#queue.length > 0 && this.sendWindow > 0 && connection.sendWindow > 0 && !connection.isCongested)
      this.#sendPart();
    if (this.#queue.length > 0) {
      if (this.sendWindow > 0) connection.waitForWindow(this);
      return;
    }
    if (this.finalFrame !== undefined) {
      this.connection.write(this.finalFrame);
      this.close();
    } else this.#notifyDrained();
  }

  #notifyDrained(): void {
    if (!this.#wantsDrain || this.#queue.length > 0 || this.connection.isCongested) return;
    this.#wantsDrain = false;
    this.drained();
  }

  protected drained(): void {
    this.handler?.drained?.();
  }

  /** Whether this many bytes may be sent now, in one frame and before anything else of this stream. */
  protected canSendNow(bytes: number): boolean {
    const { connection } = this;
    const isWithinWindows = bytes <= this.sendWindow && bytes <= connection.sendWindow;
    return isWithinWindows && bytes <= FRAME_BYTES && this.#queue.length === 0 && !connection.isCongested;
  }

  /** `bytes` is the size of the data in `frame`. */
  protected sendNow(frame: Buffer, bytes: number): void {
    this.sendWindow -= bytes;
    this.connection.sendWindow -= bytes;
    this.connection.writeResponse(frame);
  }

  /** Queues data. The answer's headers must have been sent before. */
  protected enqueue(bytes: Buffer): void {
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.connection.charge(bytes.length);
    this.pump();
  }

  /** Whether more may be sent at once. If not, `drained` is called later. */
  protected hasRoom(): boolean {
    const isFull = this.#queuedBytes > this.connection.limits.maxQueuedBytes || this.connection.isCongested;
    this.#wantsDrain ||= isFull;
    return !isFull;
  }

  #sendPart(): void {
    const first = this.#queue[0]!;
    const size = Math.min(first.length, FRAME_BYTES, this.sendWindow, this.connection.sendWindow);
    const head = Buffer.allocUnsafe(HEAD_BYTES);
    writeHead(head, size, frameType.data, 0, this.id);
    this.sendWindow -= size;
    this.connection.sendWindow -= size;
    this.#queuedBytes -= size;
    this.connection.charge(-size);
    if (size === first.length) this.#queue.shift();
    else this.#queue[0] = first.subarray(size);
    this.connection.writeResponse(head, first.subarray(0, size));
  }

  protected close(): void {
    this.isClosed = true;
    this.release();
    this.connection.finished(this);
    this.handler?.closed();
  }

  protected release(): void {
    this.connection.charge(-this.#queuedBytes - (this.#isWorking ? 0 : this.#overheadBytes));
    this.#queue.length = 0;
    this.#queuedBytes = 0;
  }
}

export const totalLength = (parts: readonly Buffer[]): number => parts.reduce((sum, { length }) => sum + length, 0);
