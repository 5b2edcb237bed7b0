/** The parts of the node that JSON-RPC methods can use. */
import type { Chain } from "../chain/types.ts";
import type { FilterIndex } from "../indexes/types.ts";
import type { RequestClass } from "../limits/request-classes.ts";
import type { Mempool } from "../mempool/types.ts";
import type { Miner } from "../miner/types.ts";
import type { Network } from "../p2p/types.ts";
import type { Wallets } from "../wallet/api.ts";
import type { Notifier } from "../zmq/notifier.ts";
import { type Call, type Method, type ParameterTable, method as row, type ValuesOf } from "./method.ts";
import { METHOD_CLASSES, type MethodName } from "./method-classes.ts";

export interface RpcContext {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly miner: Miner;
  readonly network: Network;
  readonly wallets: Wallets;
  /** Undefined if this node keeps no block filters. */
  readonly filters: FilterIndex | undefined;
  readonly notifier: Pick<Notifier, "notifications">;
  /** The calls that are being answered, this one included. */
  readonly calls: ReadonlySet<RunningCall>;
  readonly userAgent: string;
  readonly startedAtMs: number;
  /** Whether `getindexinfo` lists `txindex`. Bitcoin Core's tools expect only the indexes that they asked for. */
  readonly listsTransactionIndex: boolean;
  /** In milliseconds since 1970. Returns the time set by `setmocktime`, if any. */
  now(): number;
  /**
   * Sets the clock in seconds since 1970, or back to the real time with undefined. The function is undefined where the
   * network does not allow it.
   */
  readonly setMockTime: ((seconds: number | undefined) => void) | undefined;
  /** Starts to stop the node. */
  stop(): void;
}

export interface RunningCall {
  readonly method: string;
  /** As `performance.now()`. */
  readonly startedMs: number;
}

export interface RpcMethod extends Method<RpcContext> {
  readonly requestClass: RequestClass;
}

/** Defines a method of the node. */
export const rpc = <const P extends ParameterTable>(
  name: MethodName,
  category: string,
  help: string,
  parameters: P,
  run: (context: RpcContext, values: ValuesOf<P>, call: Call) => unknown,
): RpcMethod => ({ ...row<RpcContext, P>(name, category, help, parameters, run), requestClass: METHOD_CLASSES[name] });
