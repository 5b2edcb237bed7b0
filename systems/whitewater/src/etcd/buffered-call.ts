/** Buffers the messages of a gRPC call while its caller is still being authenticated. */
import { WhitewaterError } from "../errors.ts";
import { grpc } from "../refusals.ts";
import type { CallHandler, ServerCall } from "./http2/call.ts";

/** Memory that a kept message needs besides its bytes. */
const OVERHEAD_BYTES = 200;

export class BufferedCall implements CallHandler {
  readonly #call: ServerCall;
  readonly #messages: Buffer[] = [];
  #hasEnded = false;

  constructor(call: ServerCall) {
    this.#call = call;
    call.beginWork();
  }

  message(body: Buffer): void {
    try {
      this.#call.reserve(body.length + OVERHEAD_BYTES);
      this.#messages.push(body);
    } catch (error) {
      if (!(error instanceof WhitewaterError)) throw error;
      this.#call.end(grpc.exhausted, error.message);
    }
  }

  ended(): void {
    this.#hasEnded = true;
  }

  closed(): void {}

  /** Makes `handler` the call's handler, and passes on what arrived meanwhile. */
  release(handler: CallHandler): void {
    this.#call.handler = handler;
    for (const body of this.#messages) if (!this.#call.isClosed) handler.message(body);
    if (this.#hasEnded && !this.#call.isClosed) handler.ended();
  }
}
