/** Handles gRPC calls: finds the method, decodes the request, and sends the answer or the error. */
import { type Caller, type ClientConnection, tokenIn } from "../auth/caller.ts";
import { WhitewaterError } from "../errors.ts";
import { MAX_NESTED_OPS } from "../kv/checks.ts";
import type { Draft, Message } from "../proto/message.ts";
import { grpc } from "../refusals.ts";
import { BufferedCall } from "./buffered-call.ts";
import type { CallStats } from "./call-stats.ts";
import type { CallHandler, ServerCall } from "./http2/call.ts";
import { LargeResponse } from "./large-response.ts";
import { statusOf } from "./status.ts";

interface MethodTypes {
  readonly request: Message<unknown>;
  readonly answer: Message<unknown>;
}

export interface CallContext {
  /** Aborts when the client no longer waits. */
  signal(): AbortSignal;
}

/** A method with one request and one answer. */
export interface Unary extends MethodTypes {
  run(body: Buffer, context: CallContext): Promise<Buffer | LargeResponse>;
}

/** A method with a stream on at least one side. */
export interface Streaming extends MethodTypes {
  open(call: ServerCall): CallHandler;
}

export type Method = Unary | Streaming;

/** By path: `/package.Service/Method`. */
export type Methods = ReadonlyMap<string, Method>;

/** The methods of one gRPC service, each with its path. */
export type Service = readonly (readonly [path: string, method: Method])[];

/** `name` includes the package, as in `etcdserverpb.KV`. */
export const service = (name: string, methods: Readonly<Record<string, Method>>): Service =>
  Object.entries(methods).map(([method, handler]) => [`/${name}/${method}`, handler]);

/** `encoded` is the request as it arrived. */
export const unary = <Q, A>(
  request: Message<Q>,
  answer: Message<A>,
  run: (request: Q, encoded: Buffer, context: CallContext) => Promise<Draft<A>>,
): Unary => ({
  request: request as Message<unknown>,
  answer: answer as Message<unknown>,
  run: async (body, context) => answer.encode(await run(request.decode(body), body, context)),
});

/** Like `unary`, for a method that encodes its answer itself, because that may be long. */
export const unaryLarge = <Q, A>(
  request: Message<Q>,
  answer: Message<A>,
  run: (request: Q, encoded: Buffer, context: CallContext) => Promise<Buffer | LargeResponse>,
): Unary => ({
  request: request as Message<unknown>,
  answer: answer as Message<unknown>,
  run: async (body, context) => run(request.decode(body, MAX_MESSAGES), body, context),
});

/** Messages within one request: more than the largest transaction has, and few enough to be decoded at once. */
export const MAX_MESSAGES = 4 * MAX_NESTED_OPS;

export const streaming = <Q, A>(request: Message<Q>, answer: Message<A>, open: Streaming["open"]): Streaming => ({
  request: request as Message<unknown>,
  answer: answer as Message<unknown>,
  open,
});

/** Go's names of the codes with which a watch may be refused. */
const goNames: Readonly<Record<number, string>> = {
  [grpc.invalid]: "InvalidArgument",
  [grpc.denied]: "PermissionDenied",
  [grpc.unauthenticated]: "Unauthenticated",
};

/** Formats an error as Go does. etcd's clients read this text to learn whether a watch needs a new token. */
export function goErrorText(error: unknown): string {
  const { code, message } = statusOf(error);
  return `rpc error: code = ${goNames[code] ?? "Unknown"} desc = ${message}`;
}

/** Finds a method, bound to the caller's permissions; undefined if unknown. Throws or rejects to refuse a caller. */
export type MethodResolver = (path: string, caller: Caller) => Method | undefined | Promise<Method | undefined>;

/** `client` is what is known about the call's connection. */
export function dispatch(resolveMethod: MethodResolver, callStats: CallStats, onFault: (error: unknown) => void) {
  return (call: ServerCall, client: ClientConnection): void => {
    // The spread comes last, because V8 takes a slow path for properties that follow a spread.
    const caller = { token: tokenIn((name) => call.headers.get(name)), ...client };
    try {
      const method = resolveMethod(call.path, caller);
      if (method instanceof Promise) bufferUntilResolved(call, method, callStats, onFault);
      else call.handler = handlerOf(call, method, callStats, onFault);
    } catch (error) {
      refuseCall(call, error, onFault);
    }
  };
}

function handlerOf(
  call: ServerCall,
  method: Method | undefined,
  callStats: CallStats,
  onFault: (error: unknown) => void,
) {
  if (method !== undefined)
    return callStats.count(call, "open" in method ? method.open(call) : new UnaryCall(call, method, onFault));
  call.end(grpc.unimplemented, `unknown method ${call.path.slice(0, 200)}`);
  return undefined;
}

/** Holds back the call's messages while its caller is being authenticated. */
function bufferUntilResolved(
  call: ServerCall,
  pendingMethod: Promise<Method | undefined>,
  callStats: CallStats,
  onFault: (error: unknown) => void,
): void {
  const buffered = new BufferedCall(call);
  call.handler = buffered;
  pendingMethod.then(
    (method) => {
      call.endWork();
      const handler = call.isClosed ? undefined : handlerOf(call, method, callStats, onFault);
      if (handler !== undefined) buffered.release(handler);
    },
    (error: unknown) => {
      call.endWork();
      refuseCall(call, error, onFault);
    },
  );
}

/** Shorter requests are covered by the fixed overhead that is counted for each stream. */
const COUNTED_REQUEST_BYTES = 2048;

/** One call of a unary method. */
class UnaryCall implements CallHandler, CallContext {
  readonly #call: ServerCall;
  readonly #method: Unary;
  readonly #onFault: (error: unknown) => void;
  #body: Buffer | undefined;
  /** Set while a long answer is sent, for which memory stays reserved. */
  #isSending = false;
  /** Created only if needed: most methods don't wait for anything that could be aborted. */
  #controller: AbortController | undefined;

  constructor(call: ServerCall, method: Unary, onFault: (error: unknown) => void) {
    this.#call = call;
    this.#method = method;
    this.#onFault = onFault;
  }

  message(bytes: Buffer): void {
    if (this.#body === undefined) this.#body = bytes;
    else this.#call.end(grpc.internal, "grpc: a second request for a method that takes one");
  }

  ended(): void {
    if (this.#body === undefined) this.#call.end(grpc.internal, "grpc: no request");
    else this.#answer(this.#body);
  }

  closed(): void {
    this.#controller?.abort();
    if (this.#isSending) this.#call.endWork();
    this.#isSending = false;
  }

  signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#call.isClosed) this.#controller.abort();
    return this.#controller.signal;
  }

  #answer(body: Buffer): void {
    const call = this.#call;
    call.beginWork();
    const refuse = (error: unknown): void => {
      call.endWork();
      refuseCall(call, error, this.#onFault);
    };
    try {
      // A request stays in memory for as long as it waits, which for a lock has no limit.
      if (body.length > COUNTED_REQUEST_BYTES) call.reserve(body.length);
    } catch (error) {
      refuse(error);
      return;
    }
    this.#method.run(body, this).then((answer) => {
      if (answer instanceof LargeResponse && !call.isClosed) return this.#sendLarge(answer, refuse);
      call.endWork();
      if (!(answer instanceof LargeResponse)) call.respond(answer);
    }, refuse);
  }

  #sendLarge(answer: LargeResponse, refuse: (error: unknown) => void): void {
    try {
      this.#call.reserve(answer.chargedBytes);
    } catch (error) {
      refuse(error);
      return;
    }
    this.#isSending = true;
    this.#call.sendLarge(answer);
    this.#call.end(grpc.ok, "");
  }
}

export function refuseCall(call: Pick<ServerCall, "end">, error: unknown, onFault: (error: unknown) => void): void {
  if (!(error instanceof WhitewaterError)) onFault(error);
  const { code, message } = statusOf(error);
  call.end(code, message);
}
