/**
 * Runs admission webhooks and policies for a connection to a pod or a Service: exec, attach, port-forward and proxies.
 */
import type { ApiObject } from "../../machinery/types.ts";
import type { UserInfo } from "../auth/user.ts";
import type { ApiContext } from "../context.ts";
import { isTrue, type RequestInfo } from "../http/request-info.ts";

const optionsKinds: Readonly<Record<string, string>> = {
  "pods/exec": "PodExecOptions",
  "pods/attach": "PodAttachOptions",
  "pods/portforward": "PodPortForwardOptions",
  "pods/proxy": "PodProxyOptions",
  "services/proxy": "ServiceProxyOptions",
};

/** Undefined if no webhook or policy matches. Otherwise a promise that rejects if one denies the connection. */
export function admitConnection(
  { registry }: Pick<ApiContext, "registry">,
  user: UserInfo,
  info: RequestInfo,
): Promise<void> | undefined {
  const { resource: plural, subresource, namespace, name } = info;
  const resource = registry.find("", "v1", plural);
  return resource && registry.connect(resource, namespace, name, { subresource, user, object: optionsOf(info) });
}

/** The options of the connection, as an object of their own kind. */
function optionsOf({ resource, subresource, query, rest }: RequestInfo): ApiObject {
  const flags = ["stdin", "stdout", "stderr", "tty"].filter((flag) => isTrue(query.get(flag)));
  const [container, command] = [query.get("container"), query.getAll("command")];
  return {
    apiVersion: "v1",
    kind: optionsKinds[`${resource}/${subresource}`] ?? "",
    ...Object.fromEntries(flags.map((flag) => [flag, true])),
    ...(container && { container }),
    ...(command.length > 0 && { command }),
    ...(subresource === "proxy" && { path: rest }),
  };
}
