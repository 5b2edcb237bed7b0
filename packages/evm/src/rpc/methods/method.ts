import type { Backend, ChainReader } from "../backend.ts";
import type { Caller } from "../call/caller.ts";
import type { Filters } from "../events/filters.ts";
import type { Subscriptions } from "../events/subscriptions.ts";
import type { RpcLimits } from "../limits.ts";
import { type Parameter, readParameters } from "../parameters.ts";
import type { Client } from "../server/websocket.ts";

/** What methods need to answer a request. */
export interface Context {
  readonly backend: Backend;
  readonly chain: ChainReader;
  readonly limits: RpcLimits;
  readonly caller: Caller;
  readonly filters: Filters;
  readonly subscriptions: Subscriptions;
  /** Undefined over HTTP, where the server can't send anything unasked. */
  readonly client: Client | undefined;
  /** The namespaces of the client's port. Undefined if it has all. */
  readonly api?: ReadonlySet<string> | undefined;
  /** Answers a query, on the query thread if it is long. The result is only for sending. */
  readonly query?: (method: string, params: unknown) => unknown;
}

/** The namespaces of the standard methods. */
export const namespaces: readonly string[] = ["debug", "eth", "miner", "net", "personal", "rpc", "txpool", "web3"];

/** An entry of a method table. It checks its parameters before it runs. */
export type Method = (context: Context, params: unknown) => unknown;
export type Methods = Readonly<Record<string, Method>>;

type Values<P> = { [K in keyof P]: P[K] extends Parameter<infer T> ? T : never };

export const method =
  <const P extends readonly Parameter<unknown>[]>(
    parameters: P,
    run: (context: Context, ...values: Values<P>) => unknown,
  ): Method =>
  (context, params) =>
    run(context, ...(readParameters(params, parameters) as Values<P>));
