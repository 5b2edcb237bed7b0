/** Counts the requests on etcd's port and their outcomes, for metrics. */
import type { CallHandler, ServerCall } from "./http2/call.ts";

export interface CallCounts {
  started: number;
  /** How many calls ended with each gRPC code. */
  readonly ended: Map<number, number>;
}

export class CallStats {
  /** Bytes of gRPC messages, including their framing. */
  receivedBytes = 0;
  sentBytes = 0;
  /** By the method's path. */
  readonly calls = new Map<string, CallCounts>();

  /** Counts the call from now until it ends. Returns the handler to use for it. */
  count(call: ServerCall, handler: CallHandler): CallHandler {
    let calls = this.calls.get(call.path);
    if (calls === undefined) {
      calls = { started: 0, ended: new Map() };
      this.calls.set(call.path, calls);
    }
    calls.started++;
    return new CountedCall(call, handler, calls);
  }
}

class CountedCall implements CallHandler {
  readonly #call: ServerCall;
  readonly #handler: CallHandler;
  readonly #calls: CallCounts;

  constructor(call: ServerCall, handler: CallHandler, calls: CallCounts) {
    this.#call = call;
    this.#handler = handler;
    this.#calls = calls;
  }

  message(body: Buffer): void {
    this.#handler.message(body);
  }

  ended(): void {
    this.#handler.ended();
  }

  drained(): void {
    this.#handler.drained?.();
  }

  closed(): void {
    const { outcome } = this.#call;
    this.#calls.ended.set(outcome, (this.#calls.ended.get(outcome) ?? 0) + 1);
    this.#handler.closed();
  }
}
