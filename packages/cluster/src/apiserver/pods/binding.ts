import type { ApiObject } from "../../machinery/types.ts";
import type { ApiCall, ApiContext } from "../context.ts";
import type { ResourceHandler, VirtualResource } from "../handler.ts";
import { parseBody, readBody } from "../http/body.ts";
import { methodNotAllowed } from "../http/errors.ts";
import { refuseTable } from "../http/negotiate.ts";
import { writeOptions } from "../http/options.ts";
import { sendJson } from "../http/respond.ts";

/** Handles POST of a pod's `binding`, with which a scheduler assigns the pod to a node. */
export const serveBinding: ResourceHandler = async (context, call) => bind(context, call, call.info.name);

/** The older form of the same request, which names the pod in its body. */
export const bindings: VirtualResource = {
  group: "",
  version: "v1",
  kind: "Binding",
  plural: "bindings",
  singular: "binding",
  namespaced: true,
  shortNames: [],
  categories: [],
  verbs: ["create"],
  subresources: [],
  serve(context, call) {
    if (call.info.name !== "") throw methodNotAllowed();
    return bind(context, call);
  },
};

async function bind({ registry }: ApiContext, call: ApiCall, name?: string): Promise<void> {
  const { request, response, info } = call;
  const options = writeOptions(call, "CreateOptions");
  refuseTable(request.headers.accept);
  const bytes = await readBody(request);
  const body = (await parseBody(bytes, request.headers["content-type"], "Binding")) as ApiObject | null;
  const pods = registry.find("", "v1", "pods");
  const binding = { ...body, metadata: { ...body?.metadata, name: name ?? body?.metadata?.name ?? "" } };
  await registry.post(pods!, info.namespace, binding, { ...options, subresource: "binding" });
  sendJson(response, 201, { kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", code: 201 });
}
