import type { Backend } from "./backend.ts";
import { cacheBlocks } from "./cached-chain.ts";
import { Caller } from "./call/caller.ts";
import { Filters } from "./events/filters.ts";
import { Subscriptions } from "./events/subscriptions.ts";
import type { RpcLimits } from "./limits.ts";
import type { Context } from "./methods/method.ts";

/** Creates what the methods of one thread share. The caller closes its filters and subscriptions. */
export function openContext(backend: Backend, limits: RpcLimits): Context {
  const chain = cacheBlocks(backend.chain);
  return {
    backend,
    chain,
    limits,
    caller: new Caller({ chain, machine: backend.machine }, limits),
    filters: new Filters({ chain, subscribe: backend.subscribe.bind(backend), limits }),
    subscriptions: new Subscriptions(backend, limits),
    client: undefined,
  };
}
