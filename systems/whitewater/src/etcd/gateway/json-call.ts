/** Adapts a JSON request over HTTP to a gRPC call, so that the services apply the same checks and limits. */

import { fromJson } from "../../proto/json.ts";
import { grpc, refusals } from "../../refusals.ts";
import { type Method, refuseCall } from "../grpc.ts";
import type { CallHandler, ServerCall } from "../http2/call.ts";
import type { Exchange, ExchangeHandler } from "../http2/exchange.ts";
import type { LargeResponse } from "../large-response.ts";
import { ResponseQueue } from "../response-queue.ts";
import { JsonSplitter } from "./json-splitter.ts";
import { errorJson, httpStatusFor, jsonChunksOf, messageJson, streamErrorJson } from "./responses.ts";

const jsonHeaders = { "content-type": "application/json" };
/** Memory for a JSON response, as a multiple of its protobuf size: both exist at once, and base64 is longer. */
const JSON_MEMORY_FACTOR = 3;

export class JsonCall implements ServerCall, ExchangeHandler {
  readonly path: string;
  readonly headers: ReadonlyMap<string, string>;
  handler: CallHandler | undefined;
  outcome: number = grpc.canceled;
  readonly #exchange: Exchange;
  readonly #method: Method;
  readonly #splitter: JsonSplitter;
  readonly #isUnary: boolean;
  readonly #onFault: (error: unknown) => void;
  #hasRequest = false;
  #hasSentHeaders = false;
  #hasEnded = false;
  /** Created for the first large response. */
  #responseQueue: ResponseQueue | undefined;

  /** `path` is the method's path in gRPC. */
  constructor(
    exchange: Exchange,
    path: string,
    method: Method,
    { maxBytes, onFault }: { readonly maxBytes: number; readonly onFault: (error: unknown) => void },
  ) {
    this.#exchange = exchange;
    this.path = path;
    this.#method = method;
    this.#onFault = onFault;
    this.headers = exchange.headers;
    this.#splitter = new JsonSplitter(maxBytes);
    this.#isUnary = !("open" in method);
  }

  get isClosed(): boolean {
    return this.#hasEnded || this.#exchange.isClosed;
  }

  data(bytes: Buffer): void {
    if (this.#hasEnded) return;
    this.#refuseOnError(() => {
      for (const value of this.#splitter.push(bytes)) this.#deliverRequest(value);
    });
  }

  /** As in etcd's gateway, a unary method ignores all requests after the first. `ended` sends `{}` if there is none. */
  #deliverRequest(value: unknown): void {
    if ((this.#isUnary && this.#hasRequest) || this.#hasEnded) return;
    this.#hasRequest = true;
    this.handler?.message(this.#method.request.encode(fromJson(this.#method.request, value)));
  }

  ended(): void {
    if (this.#hasEnded) return;
    this.#refuseOnError(() => {
      this.#splitter.finish();
      if (!this.#hasRequest && this.#isUnary) this.#deliverRequest({});
      this.handler?.ended();
    });
  }

  #refuseOnError(action: () => void): void {
    try {
      action();
    } catch (error) {
      refuseCall(this, error, this.#onFault);
    }
  }

  closed(): void {
    this.#hasEnded = true;
    this.#responseQueue?.close();
    this.handler?.closed();
  }

  drained(): void {
    if (this.#responseQueue === undefined) this.handler?.drained?.();
    else this.#responseQueue.drained();
  }

  beginWork(): void {
    this.#exchange.beginWork();
  }

  endWork(): void {
    this.#exchange.endWork();
  }

  reserve(bytes: number): void {
    this.#exchange.reserve(bytes);
  }

  /** Sends one of several answers, as a line. */
  send(...parts: readonly Buffer[]): boolean {
    if (this.isClosed) return true;
    const line = Buffer.from(`{"result":${messageJson(this.#method.answer, Buffer.concat(parts))}}\n`);
    return this.#responseQueue?.isBusy === true ? this.#responseQueue.addBytes([line]) : this.#write(line);
  }

  sendLarge(large: LargeResponse): boolean {
    if (this.isClosed) return true;
    this.#responseQueue ??= new ResponseQueue({
      write: (bytes) => this.#write(bytes),
      charge: (bytes) => this.#exchange.charge(bytes),
      drained: () => this.handler?.drained?.(),
      fail: (error) => refuseCall(this, error, this.#onFault),
    });
    return this.#responseQueue.add(jsonChunksOf(large, !this.#isUnary), large.pinRevisions);
  }

  /** Sends the response of a unary call, or refuses the call if the client's unread responses leave no memory for it. */
  respond(message: Buffer): void {
    if (this.isClosed) return;
    // Reserve and release at once, only to check that the response fits the budget.
    try {
      this.#exchange.beginWork();
      this.#exchange.reserve(JSON_MEMORY_FACTOR * message.length);
    } catch {
      this.#exchange.endWork();
      this.end(...refusals["answers-unread"]);
      return;
    }
    this.#exchange.endWork();
    this.outcome = grpc.ok;
    this.#finish(200, messageJson(this.#method.answer, message));
  }

  end(code: number, message: string): void {
    if (this.#responseQueue?.isBusy === true) this.#responseQueue.after(() => this.#endNow(code, message));
    else this.#endNow(code, message);
  }

  #endNow(code: number, message: string): void {
    if (this.isClosed) return;
    this.outcome = code;
    if (!this.#hasSentHeaders && code !== grpc.ok) this.#finish(httpStatusFor(code), errorJson(code, message));
    else {
      this.#begin(200);
      this.#hasEnded = true;
      this.#exchange.end(code === grpc.ok ? undefined : Buffer.from(`${streamErrorJson(code, message)}\n`));
    }
  }

  #write(bytes: Buffer): boolean {
    this.#begin(200);
    return this.#exchange.write(bytes);
  }

  #begin(status: number): void {
    if (!this.#hasSentHeaders) this.#exchange.begin(status, jsonHeaders);
    this.#hasSentHeaders = true;
  }

  #finish(status: number, text: string): void {
    if (this.isClosed) return;
    const body = Buffer.from(text);
    this.#hasEnded = true;
    this.#exchange.begin(status, { ...jsonHeaders, "content-length": String(body.length) });
    this.#exchange.end(body);
  }
}
