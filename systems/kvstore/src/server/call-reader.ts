/** Turns what a client has sent into checked calls, one at a time, and keeps the rest until its turn. */
import { KvStoreError } from "../errors.ts";
import { ARGUMENT_BYTES, type RequestLimits, UNAUTHENTICATED_LIMITS } from "../resp/limits.ts";
import { type Request, RequestParser, unparse } from "../resp/parser.ts";
import { callOf } from "./calls.ts";
import { DeferredCalls } from "./deferred-calls.ts";
import type { Call } from "./session/call.ts";
import type { Session } from "./session/session.ts";
import type { Switchover } from "./switchover/switchover.ts";

const MAX_UNCHECKED_BYTES = 256 * 1024;

export class CallReader {
  readonly deferred: DeferredCalls;
  /** A protocol error of the client. It is answered after all requests before it. */
  protocolError: KvStoreError | undefined;
  /** Whether the last `next` has returned nothing because of a switchover. */
  isHeld = false;
  readonly #session: Session;
  readonly #limits: RequestLimits;
  readonly #switchover: Pick<Switchover, "holds"> | undefined;
  #parser: RequestParser;
  /** The request after a blocking command, or the one that is held. It follows `deferred`. */
  #uncheckedRequest: Request | undefined;
  /** Chunks that arrived while a group was being executed, and the memory that they take. */
  readonly #aheadChunks: Buffer[] = [];
  #aheadBytes = 0;

  constructor(session: Session, limits: RequestLimits, switchover?: Pick<Switchover, "holds">) {
    this.#session = session;
    this.#limits = limits;
    this.#switchover = switchover;
    this.#parser = new RequestParser(limits);
    this.deferred = new DeferredCalls(session);
  }

  get aheadBytes(): number {
    return this.#aheadBytes;
  }

  get pendingBytes(): number {
    return this.#parser.pendingBytes + this.#aheadBytes;
  }

  get hasRequests(): boolean {
    return this.deferred.stack.length > 0 || this.#uncheckedRequest !== undefined || this.pendingBytes > 0;
  }

  push(chunk: Buffer): void {
    this.#parser.push(chunk);
  }

  pushAhead(chunk: Buffer): void {
    this.#aheadChunks.push(chunk);
    this.#aheadBytes += chunk.length + ARGUMENT_BYTES;
  }

  /** Removes all that has not run, and returns it as the client has sent it. Undefined if that is no longer known. */
  takeAll(): readonly Buffer[] | undefined {
    const calls = this.deferred.stack.toReversed().filter((call) => call.kind !== "reply");
    if (this.protocolError || calls.length < this.deferred.stack.length || calls.some(({ isPlain }) => isPlain))
      return undefined;
    const requests = this.#uncheckedRequest ? [...calls, this.#uncheckedRequest] : calls;
    const all = [...requests.map(unparse), ...this.#parser.unparsed(), ...this.#aheadChunks.splice(0)];
    this.deferred.stack.length = 0;
    this.#uncheckedRequest = undefined;
    this.#parser = new RequestParser(this.#limits);
    this.#aheadBytes = 0;
    return all;
  }

  /** With `name`, a request for another command stays unchecked (call-groups.ts). */
  readonly next = (name?: string, isInMulti = this.#session.transaction.isOpen): Call | undefined => {
    const { stack } = this.deferred;
    this.isHeld = false;
    if (stack.length > 0) return this.#holds(stack.at(-1) as Call) ? undefined : this.deferred.take(name, isInMulti);
    if (this.protocolError || this.#session.isEnding) return undefined;
    // A parsed request no longer counts as input, so no large one may wait behind a blocked call.
    if (name !== undefined && this.pendingBytes > MAX_UNCHECKED_BYTES) return undefined;
    try {
      this.#parser.limits = this.#session.isAuthenticated ? this.#limits : UNAUTHENTICATED_LIMITS;
      for (let request = this.#nextRequest(); request; request = this.#nextRequest()) {
        if (this.#holds(request) || (name !== undefined && !("args" in request && request.name === name))) {
          this.#uncheckedRequest = request;
          break;
        }
        const found = callOf(request, this.#session, isInMulti);
        if (found) return found;
      }
    } catch (error) {
      if (!(error instanceof KvStoreError && error.code === "protocol")) throw error;
      this.protocolError = error;
    }
    return undefined;
  };

  #nextRequest(): Request | undefined {
    const unchecked = this.#uncheckedRequest;
    this.#uncheckedRequest = undefined;
    if (unchecked) return unchecked;
    for (;;) {
      const request = this.#parser.next();
      const chunk = request ? undefined : this.#aheadChunks.shift();
      if (!chunk) return request;
      this.#aheadBytes -= chunk.length + ARGUMENT_BYTES;
      this.#parser.push(chunk);
    }
  }

  #holds(next: Request | Call): boolean {
    this.isHeld = this.#switchover?.holds(this.#session, next) === true;
    return this.isHeld;
  }
}
