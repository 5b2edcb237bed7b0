/** Joins the tables of JSON-RPC methods, and dispatches calls to them. */
import type { Backend } from "../../backend.ts";
import type { Context } from "../context.ts";
import { codes, RpcError } from "../errors.ts";
import { accountMethods } from "./accounts.ts";
import { blockMethods } from "./blocks.ts";
import { debugMethods } from "./debug.ts";
import { executionMethods } from "./execution.ts";
import { feeMethods } from "./fees.ts";
import { filterMethods } from "./filters.ts";
import type { Method, Methods } from "./method.ts";
import { nodeMethods } from "./node.ts";
import { personalMethods } from "./personal.ts";
import { poolMethods } from "./pool.ts";
import { stateMethods } from "./state.ts";
import { transactionMethods } from "./transactions.ts";

/** All methods except those that a chain adds. */
export const methods: Methods = {
  ...nodeMethods,
  ...blockMethods,
  ...transactionMethods,
  ...stateMethods,
  ...feeMethods,
  ...executionMethods,
  ...filterMethods,
  ...accountMethods,
  ...personalMethods,
  ...poolMethods,
  ...debugMethods,
};

/** Calls a method. `api` lists the available namespaces, such as `eth`. If undefined, all are available. */
export function callMethod(
  context: Context,
  api: ReadonlySet<string> | undefined,
  name: string,
  params: unknown,
): unknown {
  const found = isServed(api, name) ? tableOf(context.backend).get(name) : undefined;
  if (!found) throw new RpcError(codes.methodNotFound, `the method ${shorten(name)} does not exist/is not available`);
  return found(context, params);
}

export const isServed = (api: ReadonlySet<string> | undefined, name: string): boolean =>
  api === undefined || api.has(name.slice(0, name.indexOf("_")));

/**
 * Methods that may be slow or large. They are read-only and keep no client state, so they can be retried on another
 * thread. Each ends with `OverLimitError` at the limits of its context.
 */
export const queryMethods: ReadonlySet<string> = new Set([
  ...Object.keys({ ...executionMethods, ...debugMethods }),
  ...["eth_getLogs", "eth_getBlockReceipts", "eth_getProof", "eth_feeHistory", "eth_fillTransaction"],
  ...["txpool_content", "txpool_contentFrom", "txpool_inspect", "eth_getPendingTransactions"],
]);

const tables = new WeakMap<Backend, ReadonlyMap<string, Method>>();

function tableOf(backend: Backend): ReadonlyMap<string, Method> {
  const table = tables.get(backend) ?? new Map([...Object.entries(methods), ...customMethods(backend)]);
  tables.set(backend, table);
  return table;
}

/** The chain's custom methods: local ones run on this thread, remote ones on the chain's. */
function customMethods({ extension, methods: localMethods = {} }: Backend): readonly (readonly [string, Method])[] {
  // These methods may use methods that clients can't call, for example from other namespaces.
  const call =
    (context: Context) =>
    async (method: string, ...parameters: readonly unknown[]) =>
      callMethod(context, undefined, method, parameters);
  const local = Object.entries(localMethods).map(
    ([name, run]) =>
      [name, (context, params) => run(asList(params), call(context))] as const satisfies [string, Method],
  );
  const remote = (extension?.methods ?? []).map(
    (name) => [name, (_, params) => extension?.call(name, asList(params))] as const satisfies [string, Method],
  );
  return [...remote, ...local];
}

const asList = (params: unknown): readonly unknown[] => (Array.isArray(params) ? params : []);

const shorten = (name: string): string => (name.length > 100 ? `${name.slice(0, 100)}...` : name);
