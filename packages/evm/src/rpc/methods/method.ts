/** Builds the entries of the JSON-RPC method tables. */
import type { Context } from "../context.ts";
import { type Parameter, readParameters, type ValuesOf } from "../parameters.ts";

/** The namespaces of the standard methods. */
export const namespaces: readonly string[] = ["debug", "eth", "miner", "net", "personal", "rpc", "txpool", "web3"];

/** An entry of a method table. It checks its parameters before it runs. */
export type Method = (context: Context, params: unknown) => unknown;
export type Methods = Readonly<Record<string, Method>>;

export const method =
  <const P extends readonly Parameter<unknown>[]>(
    parameters: P,
    run: (context: Context, ...values: ValuesOf<P>) => unknown,
  ): Method =>
  (context, params) =>
    run(context, ...readParameters(params, parameters));
