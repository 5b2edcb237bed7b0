/** Dispatches a JSON-RPC call to its method. */

import { createSemaphores } from "../limits/request-classes.ts";
import type { RpcContext, RpcMethod, RunningCall } from "./context.ts";
import { RpcError } from "./errors.ts";
import { type Invoke, readParameters } from "./method.ts";

export function createInvoke(parts: Omit<RpcContext, "calls">, methods: readonly RpcMethod[]): Invoke {
  const table = new Map(methods.map((method) => [method.name, method]));
  const calls = new Set<RunningCall>();
  const semaphores = createSemaphores();
  const context: RpcContext = { ...parts, calls };
  return async (name, params, call) => {
    const method = table.get(name);
    if (method === undefined) throw new RpcError("methodNotFound", "Method not found");
    const values = readParameters(method, params);
    const semaphore = semaphores.get(method.requestClass);
    if (method.requestClass === "wait" && semaphore?.isFull)
      throw new RpcError("misc", "Too many calls wait for blocks already. Try again when one of them has ended");
    const leave = semaphore && (await semaphore.enter(call.signal));
    const running = { method: name, startedMs: performance.now() };
    calls.add(running);
    try {
      return await method.run(context, values, call);
    } finally {
      calls.delete(running);
      // Hold the semaphore until the response is written: a lazy result keeps its source data in memory until then.
      if (leave && call.whenWritten) call.whenWritten(leave);
      else leave?.();
    }
  };
}
