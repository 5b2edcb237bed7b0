/** Dispatches requests of CometBFT's RPC, as JSON-RPC or URLs, to their routes, and maps errors to CometBFT's codes. */
import { setImmediate as turn } from "node:timers/promises";
import { exceededLimit } from "@coracle/base/json-limits";
import { RawJson, RequestMemory } from "@coracle/evm";
import { messageOf } from "../errors.ts";
import type { Environment, EventClient } from "./environment.ts";
import { type Parsers, type Values, valuesFromJson, valuesFromUrl } from "./parameters.ts";
import { ROUTES, type Route } from "./routes.ts";

export interface Reply {
  readonly status: number;
  /** Undefined if there is no answer, as for notifications. */
  readonly text: string | undefined;
  /** Whether proxies may cache the answer. */
  readonly isFinal?: boolean;
}

type Id = string | number;

interface RpcError {
  readonly code: number;
  readonly message: string;
  readonly data?: string;
}

const invalidRequest = (data: string): RpcError => ({ code: -32600, message: "Invalid Request", data });
const notFound: RpcError = { code: -32601, message: "Method not found" };
const parseError = (data: string): RpcError => ({ code: -32700, message: "Parse error. Invalid JSON", data });

/**
 * The maximum size of all answers to one batch.
 * @limit mezo: all answers to one CometBFT RPC batch | the whole batch gets error -32600
 */
const MAX_BATCH_BYTES = 64 << 20;

/** The same for all batches that are being answered. */
const ALL_BATCHES_BYTES = 128 << 20;

/** The levels are those of Go's JSON parser, which CometBFT uses. `rpc.max_body_bytes` bounds the values. */
const JSON_LIMITS = { levels: 10_000, values: Number.POSITIVE_INFINITY };

/** The id in answers to URL requests, which have none of their own. */
const URL_ID = -1;

const errorText = (error: RpcError, id?: Id): string =>
  JSON.stringify({ jsonrpc: "2.0", ...(id !== undefined && { id }), error });

const unparsable = (reason: string): Reply => ({
  status: 500,
  text: errorText(parseError(`error unmarshaling request: ${reason}`)),
});

export const resultText = (id: Id, result: string): string =>
  `{"jsonrpc":"2.0","id":${JSON.stringify(id)},"result":${result}}`;

/** The client of a request with this id. A subscription's events are further answers to the request that began it. */
export type CallerFor = (id: Id) => EventClient;

export class Dispatch {
  readonly #environment: Environment;
  readonly #maxBatchSize: number;
  readonly #requestMemory = new RequestMemory(ALL_BATCHES_BYTES);

  /** `maxBatchSize` is the maximum number of requests in a batch. 0 means no limit. */
  constructor(environment: Environment, maxBatchSize: number) {
    this.#environment = environment;
    this.#maxBatchSize = maxBatchSize;
  }

  async byUrl(name: string, query: URLSearchParams): Promise<Reply> {
    const route = routeOf(name);
    if (!route || route.isForSockets) return { status: 404, text: errorText(notFound, URL_ID) };
    const { isRefused, ...answer } = await this.#answer(URL_ID, route, () => valuesFromUrl(route.parameters, query));
    return { status: isRefused ? 500 : 200, ...answer };
  }

  /** Answers a request or a list of requests. */
  async byBody(body: string, callerFor?: CallerFor): Promise<Reply> {
    if (exceededLimit(body, JSON_LIMITS)) return unparsable("exceeded max depth");
    let value: unknown;
    try {
      value = JSON.parse(body);
    } catch (error) {
      return unparsable(messageOf(error));
    }
    if (!Array.isArray(value)) return { status: 200, ...(await this.#answerOne(value, callerFor)) };
    if (this.#maxBatchSize > 0 && value.length > this.#maxBatchSize)
      return {
        status: 200,
        text: errorText(
          invalidRequest(`batch request exceeds maximum (${this.#maxBatchSize}) allowed number of requests`),
        ),
      };
    const reservation = this.#requestMemory.open();
    return this.#answerBatch(value, reservation.add, callerFor).finally(reservation.close);
  }

  async #answerBatch(
    items: readonly unknown[],
    hasRoomFor: (bytes: number) => boolean,
    callerFor?: CallerFor,
  ): Promise<Reply> {
    const texts: string[] = [];
    let length = 0;
    for (const item of items) {
      const { text } = await this.#answerOne(item, callerFor);
      if (text === undefined) continue;
      texts.push(text);
      length += text.length;
      if (length > MAX_BATCH_BYTES || !hasRoomFor(text.length))
        return { status: 200, text: errorText(invalidRequest("the answers would be too long: ask for less at once")) };
    }
    if (texts.length === 0) return { status: 200, text: undefined };
    return { status: 200, text: texts.length === 1 ? texts[0] : `[${texts.join(",")}]` };
  }

  async #answerOne(value: unknown, callerFor?: CallerFor): Promise<Pick<Reply, "text" | "isFinal">> {
    const { id, method, params } = (value ?? {}) as Readonly<Record<string, unknown>>;
    // Ignore notifications. They get no answer, so nobody could learn the result.
    if (id === undefined || id === null) return { text: undefined };
    if (typeof id !== "string" && typeof id !== "number")
      return { text: errorText(invalidRequest("an id is a text or a number")) };
    const route = typeof method === "string" ? routeOf(method) : undefined;
    if (!route || (route.isForSockets && !callerFor)) return { text: errorText(notFound, id) };
    return this.#answer(id, route, () => valuesFromJson(route.parameters, params), callerFor?.(id));
  }

  async #answer(id: Id, route: Route, read: () => Values<Parsers>, caller?: EventClient) {
    const refusal = (code: number, message: string, error: unknown) => ({
      text: errorText({ code, message, data: messageOf(error) }, id),
      isRefused: true,
    });
    let values: Values<Parsers>;
    try {
      values = read();
    } catch (error) {
      return refusal(-32602, "Invalid params", error);
    }
    // Back-pressure: let the event loop send earlier answers first.
    while (this.#requestMemory.isCongested) await turn();
    try {
      const result = await route.answer(this.#environment, values, caller);
      const text = result instanceof RawJson ? result.text : JSON.stringify(result ?? null);
      this.#requestMemory.answered(text.length);
      return { text: resultText(id, text), isFinal: route.isFinal?.(values) ?? false, isRefused: false };
    } catch (error) {
      return refusal(-32603, "Internal error", error);
    }
  }
}

const routeOf = (name: string): Route | undefined => (Object.hasOwn(ROUTES, name) ? ROUTES[name] : undefined);
