/**
 * Answers a client's pings. grpc-go, and so every etcd client in Go, sends one whenever data arrives and none is
 * outstanding, to learn whether its window is smaller than the bandwidth-delay product (BDP). Answered at once, these
 * pings double the packets of small calls, which never fill a window. So their answers wait until enough data flows
 * for the window to matter. The client has no timeout for them. All other pings, such as keepalives, are answered at
 * once.
 */
import { ConnectionError } from "./connection-error.ts";
import { DEFAULT_WINDOW, flag, frame, frameType, http2Error } from "./frames.ts";

/** `bdpPing` in grpc-go's internal/transport/bdp_estimator.go. */
const bdpPayload = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);
/** The client widens its window only if two thirds of it are used between a ping and its answer. */
const BULK_BYTES = DEFAULT_WINDOW / 4;
const MAX_DELAY_MS = 5000;

export class Pings {
  readonly #write: (bytes: Buffer) => void;
  #bytesSinceAnswer = 0;
  /** Set while an answer is delayed. */
  #timer: NodeJS.Timeout | undefined;

  constructor(write: (bytes: Buffer) => void) {
    this.#write = write;
  }

  /** Throws ConnectionError. */
  receive(flags: number, payload: Buffer): void {
    if (payload.length !== 8) throw new ConnectionError(http2Error.frameSize);
    if ((flags & flag.ack) !== 0) return;
    this.#answerDelayed();
    if (this.#bytesSinceAnswer >= BULK_BYTES || !payload.equals(bdpPayload)) this.#answer(payload);
    else this.#timer = setTimeout(() => this.#answerDelayed(), MAX_DELAY_MS).unref();
  }

  /** Call this before so many bytes of responses are written, and not in the middle of a frame. */
  beforeResponse(bytes: number): void {
    if (this.#bytesSinceAnswer + bytes >= BULK_BYTES) this.#answerDelayed();
    this.#bytesSinceAnswer += bytes;
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  #answerDelayed(): void {
    if (this.#timer === undefined) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#answer(bdpPayload);
  }

  #answer(payload: Buffer): void {
    this.#bytesSinceAnswer = 0;
    this.#write(frame(frameType.ping, flag.ack, 0, payload));
  }
}
