/** exec, attach and port-forward: hands the connection over to the handler of those protocols. */
import { StatusError } from "../../machinery/errors.ts";
import { notFound } from "../../machinery/resources/errors.ts";
import { authorize } from "../auth/authorize.ts";
import type { PodStream } from "../context.ts";
import type { UpgradeHandler } from "../handler.ts";
import { methodNotAllowed } from "../http/errors.ts";
import type { RequestInfo } from "../http/request-info.ts";
import { admitConnection } from "./connect.ts";

type Subresource = PodStream["subresource"];

const streamed: readonly string[] = ["exec", "attach", "portforward"] satisfies readonly Subresource[];

export const isPodStream = ({ group, resource, subresource }: RequestInfo): boolean =>
  group === "" && resource === "pods" && streamed.includes(subresource);

export const streamIntoPod: UpgradeHandler = async (context, { request, socket, head, info, user }) => {
  const { podStreams, kubelet, rbac, registry } = context;
  const { namespace, name, verb, query } = info;
  // WebSocket requests use GET, but they do more than read. So they need the permission `create`, like the POST
  // requests of SPDY.
  if (verb === "get") authorize(rbac, user, info, "create");
  if (verb !== "get" && verb !== "create") throw methodNotAllowed();
  const pod = registry.get("pods", namespace, name);
  if (pod === undefined) throw notFound({ group: "", plural: "pods" }, name);
  if (!pod.spec?.nodeName) throw new StatusError("BadRequest", `pod ${name} does not have a host assigned`);
  const admission = admitConnection(context, user, info);
  if (admission) await admission;
  if (podStreams === undefined) throw new StatusError("ServiceUnavailable", "streams into pods are not served here");
  const subresource = info.subresource as Subresource;
  podStreams({ request, socket, head, pod: { namespace, name }, subresource, query, kubelet });
};
