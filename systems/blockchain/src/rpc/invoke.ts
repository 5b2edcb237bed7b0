/** Dispatches a JSON-RPC call to its method. */

import { createLanes } from "../limits/bounds.ts";
import type { RpcContext, RpcMethod } from "./context.ts";
import { RpcError } from "./errors.ts";
import { type Invoke, readParameters } from "./method.ts";
import { RunningCalls } from "./running-calls.ts";

export function createInvoke(parts: Omit<RpcContext, "calls">, methods: readonly RpcMethod[]): Invoke {
  const table = new Map(methods.map((method) => [method.name, method]));
  const calls = new RunningCalls();
  const lanes = createLanes();
  const context: RpcContext = { ...parts, calls };
  return async (name, params, call) => {
    const method = table.get(name);
    if (method === undefined) throw new RpcError("methodNotFound", "Method not found");
    const values = readParameters(method, params);
    const lane = lanes.get(method.bound);
    if (method.bound === "wait" && lane?.isFull)
      throw new RpcError("misc", "Too many calls wait for blocks already. Try again when one of them has ended");
    const leave = lane && (await lane.enter(call.signal));
    try {
      return await calls.during(name, async () => method.run(context, values, call));
    } finally {
      // A lazy result keeps what it is made from until it is written.
      if (leave && call.whenWritten) call.whenWritten(leave);
      else leave?.();
    }
  };
}
