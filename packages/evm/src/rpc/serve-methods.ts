import { type RpcLimits, resolveLimits } from "./limits.ts";
import { type AccessOptions, createAccess } from "./server/access.ts";
import { Backlog } from "./server/backlog.ts";
import { createDispatch } from "./server/dispatch.ts";
import { type Listener, type ListenOptions, listen } from "./server/listen.ts";
import { RequestMemory } from "./server/request-memory.ts";
import type { Client } from "./server/websocket.ts";

export interface MethodServerOptions extends ListenOptions {
  readonly limits?: Partial<RpcLimits> | undefined;
  /** Which host names and web pages may use the server. */
  readonly access?: AccessOptions | undefined;
}

/** Answers a call. To report an error to the client, it throws `RpcError`. */
export type MethodHandler = (method: string, params: unknown) => unknown;

/**
 * Serves JSON-RPC over HTTP and WebSocket for programs that have methods but no chain. Rejects with Node.js's error if
 * the port is in use.
 */
export function serveMethods(handle: MethodHandler, options: MethodServerOptions): Promise<Listener> {
  const limits = resolveLimits(options.limits);
  const dispatch = createDispatch<Client>(handle, limits, { requestMemory: new RequestMemory(limits.backlogBytes) });
  return listen(options, {
    dispatch,
    limits,
    access: createAccess(options.access),
    backlog: new Backlog(limits.backlogBytes),
  });
}
