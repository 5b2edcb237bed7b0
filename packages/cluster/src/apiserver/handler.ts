/** The types of the API server's handlers for resources and subresources, and the lookup of the requested object. */

import type { ResourceDescriptor } from "../machinery/descriptor.ts";
import { notFound } from "../machinery/resources/errors.ts";
import type { StoredObject } from "../machinery/types.ts";
import type { ApiCall, ApiContext, UpgradeCall } from "./context.ts";

/** Handles a request for `resource`, which exists and supports the verb. Rejects with StatusError. */
export type ResourceHandler = (
  context: ApiContext,
  call: ApiCall,
  resource: ResourceDescriptor,
) => Promise<void> | void;

/** The object that the URL names, in its version. Throws NotFound. */
export function requireObject({ registry }: ApiContext, { info }: ApiCall, resource: ResourceDescriptor): StoredObject {
  const namespace = resource.namespaced ? info.namespace : "";
  const object = registry.read(resource, namespace, info.name);
  if (object === undefined) throw notFound(resource, info.name);
  return object;
}

/** Resolves when the handler has taken over the socket. If it rejects before that, the client gets the error. */
export type UpgradeHandler = (context: ApiContext, call: UpgradeCall) => Promise<void> | void;

export interface VirtualResource extends ResourceDescriptor {
  /** Handles all verbs of the resource. */
  serve(context: ApiContext, call: ApiCall): Promise<void> | void;
}
