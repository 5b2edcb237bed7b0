/** Dispatches JSON-RPC 2.0 requests and batches to their methods, within limits on size and time. */
import { setImmediate as turn } from "node:timers/promises";
import type { GroupCommit } from "../../backend.ts";
import { busy, codes, errorBody, RpcError } from "../errors.ts";
import type { RpcLimits } from "../limits.ts";
import { RawJson } from "../raw-json.ts";
import { answerText, errorText, measureMessage, parseMessage, type RequestId, readRequest } from "./message.ts";
import { type MemoryReservation, RequestMemory } from "./request-memory.ts";

/** Answers a method. `client` owns new subscriptions (undefined over HTTP). `isGone`: whether it has disconnected. */
export type Handler<C> = (method: string, params: unknown, client: C | undefined, isGone: () => boolean) => unknown;

export type DispatchLimits = Pick<RpcLimits, "batchRequestLimit" | "batchResponseMaxSize" | "httpTimeoutMs">;

/**
 * Answers a request or batch. Returns the answer's text, or undefined if none is due. Never throws or rejects. `isGone`
 * tells whether the client has disconnected, so that the rest of a batch can be skipped. If a method returns its result
 * immediately, so does this function.
 */
export type Dispatch<C> = (
  body: Uint8Array,
  client?: C,
  isGone?: () => boolean,
) => string | undefined | Promise<string | undefined>;

export interface DispatchOptions {
  /** Shared by all ports of a server. */
  readonly requestMemory?: RequestMemory;
  readonly groupCommit?: GroupCommit | undefined;
  readonly now?: () => number;
}

export function createDispatch<C>(
  handle: Handler<C>,
  limits: DispatchLimits,
  { requestMemory = new RequestMemory(128 << 20), groupCommit, now = () => performance.now() }: DispatchOptions = {},
): Dispatch<C> {
  const answerOne = (value: unknown, client: C | undefined, isGone: () => boolean): ReturnType<Dispatch<C>> => {
    const request = readRequest(value);
    if (request === undefined) return errorText(idOf(value), errorBody(invalidRequest("invalid request")));
    const { id, method, params } = request;
    const succeed = (result: unknown) => {
      const text = resultText(result);
      requestMemory.answered(text.length);
      return id === undefined ? undefined : answerText(id, text);
    };
    const fail = (error: unknown) => (id === undefined ? undefined : errorText(id, errorBody(error)));
    try {
      const result = handle(method, params, client, isGone);
      return result instanceof Promise ? result.then(succeed).catch(fail) : succeed(result);
    } catch (error) {
      return fail(error);
    }
  };

  /** Answers the batch's request at `start`, and those after it that need not wait for its answer. */
  const answerNext = (batch: readonly unknown[], start: number, client: C | undefined, isGone: () => boolean) => {
    const grouped = groupCommit ? countCalls(batch, start, groupCommit.methods) : 0;
    const requests = batch.slice(start, start + (grouped || countCalls(batch, start, CONCURRENT_METHODS) || 1));
    const answerAll = () => requests.map((value) => answerOne(value, client, isGone));
    try {
      return groupCommit && grouped > 1 ? groupCommit.run(answerAll) : answerAll();
    } catch (error) {
      return requests.map((value) => errorsFor([value], error)[0]);
    }
  };

  const answerBatch = async (
    batch: readonly unknown[],
    reservation: MemoryReservation,
    client: C | undefined,
    isGone: () => boolean,
  ) => {
    if (batch.length === 0) return errorText(null, errorBody(invalidRequest("empty batch")));
    if (batch.length > limits.batchRequestLimit) return refuseBatch(batch, invalidRequest("batch too large"));
    const deadline = now() + (limits.httpTimeoutMs || Number.POSITIVE_INFINITY);
    const answers: string[] = [];
    let size = 0;
    let hasRoom = true;
    for (let i = 0; i < batch.length;) {
      // Yield to clients that have sent requests in the meantime.
      if (i > 0) await turn();
      if (isGone()) return undefined;
      if (now() > deadline) return batchText([...answers, ...errorsFor(batch.slice(i), timedOut)]);
      if (!hasRoom) return batchText([...answers, ...errorsFor(batch.slice(i), overloaded)]);
      for (const answer of await Promise.all(answerNext(batch, i, client, isGone))) {
        i++;
        if (answer === undefined) continue;
        size += answer.length;
        if (size > limits.batchResponseMaxSize)
          return batchText([...answers, ...errorsFor(batch.slice(i - 1), tooLarge)]);
        answers.push(answer);
        hasRoom = reservation.add(answer.length);
      }
    }
    return answers.length === 0 ? undefined : batchText(answers);
  };

  const refuse = (error: unknown) => errorText(null, errorBody(error));
  const answerBody = (
    body: Uint8Array,
    reservation: MemoryReservation,
    client: C | undefined,
    isGone: () => boolean,
  ) => {
    try {
      const hasRoom = reservation.add(measureMessage(body));
      const value = parseMessage(body);
      if (!Array.isArray(value))
        return hasRoom ? answerOne(value, client, isGone) : errorText(idOf(value), errorBody(overloaded));
      return hasRoom ? answerBatch(value, reservation, client, isGone).catch(refuse) : refuseBatch(value, overloaded);
    } catch (error) {
      return refuse(error);
    }
  };

  const dispatch: Dispatch<C> = (body, client, isGone = () => false) => {
    if (requestMemory.isCongested) return turn().then(() => (isGone() ? undefined : dispatch(body, client, isGone)));
    const reservation = requestMemory.open();
    const answer = answerBody(body, reservation, client, isGone);
    if (answer instanceof Promise) answer.then(reservation.close, reservation.close);
    else reservation.close();
    return answer;
  };
  return dispatch;
}

/** These calls reach the pool in order anyway. Any other request must see the effects of the earlier ones. */
const CONCURRENT_METHODS = ["eth_sendRawTransaction"];

/** Counts the consecutive calls of these methods from `start` on. */
function countCalls(batch: readonly unknown[], start: number, methods: readonly string[]): number {
  let count = 0;
  while (count < MAX_CONCURRENT && methods.includes(readRequest(batch[start + count])?.method ?? "")) count++;
  return count;
}
/** The maximum number of calls made together: a few milliseconds of work, and one message to the chain. */
const MAX_CONCURRENT = 100;

const batchText = (answers: readonly string[]): string => `[${answers.join(",")}]`;
const tooLarge = new RpcError(codes.responseTooLarge, "response too large");
const overloaded = busy("too many large requests are being answered");
const timedOut = new RpcError(codes.timeout, "request timed out");

/** An undefined result becomes null in JSON. */
export function resultText(result: unknown): string {
  if (result instanceof RawJson) return result.text;
  try {
    return JSON.stringify(result ?? null);
  } catch {
    // V8 can't create strings of more than 512 MiB.
    throw tooLarge;
  }
}

const invalidRequest = (message: string) => new RpcError(codes.invalidRequest, message);

const idOf = (value: unknown): RequestId => {
  const id = (value as { id?: unknown } | null)?.id;
  return typeof id === "string" || typeof id === "number" ? id : null;
};

/** Clients match answers by id, so the error carries the first id in the batch. */
function refuseBatch(batch: readonly unknown[], reason: RpcError): string {
  const id = batch.map(idOf).find((entry) => entry !== null) ?? null;
  return `[${errorText(id, errorBody(reason))}]`;
}

const errorsFor = (rest: readonly unknown[], reason: unknown): string[] =>
  rest
    .map(readRequest)
    .flatMap((request) => (request?.id === undefined ? [] : [errorText(request.id, errorBody(reason))]));
