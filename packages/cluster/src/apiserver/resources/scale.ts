/** Reads the `scale` subresource (`autoscaling/v1`). The registry handles writes. */
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { scaleOf } from "../../machinery/write/scale.ts";
import { type ResourceHandler, requireObject } from "../handler.ts";
import { sendObject } from "./response-formats.ts";
import { resourceVerbs } from "./verbs.ts";

/** Tables of a Scale have its own columns, whatever kind is scaled. */
const scales = { group: "autoscaling", version: "v1", kind: "Scale", plural: "scales" };

export const serveScale: ResourceHandler = async (context, call, resource) => {
  if (call.info.verb !== "get") return resourceVerbs[call.info.verb]?.(context, call, resource);
  const scale = scaleOf(resource, requireObject(context, call, resource));
  const descriptor: ResourceDescriptor = { ...resource, ...scales };
  sendObject(context, call, descriptor, 200, scale);
};
