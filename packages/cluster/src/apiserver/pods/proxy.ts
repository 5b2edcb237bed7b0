/**
 * `pods/NAME/proxy` and `services/NAME/proxy`: forwards HTTP requests to a pod
 * (https://kubernetes.io/docs/tasks/access-application-cluster/access-cluster-services/).
 */

import {
  type ClientRequest,
  request as httpRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from "node:http";
import { request as httpsRequest } from "node:https";
import { pipeline } from "node:stream/promises";
import { anySignal } from "@coracle/base/async";
import type { Pod } from "kubernetes-types/core/v1.js";
import { StatusError } from "../../machinery/errors.ts";
import { notFound } from "../../machinery/resources/errors.ts";
import type { Registry } from "../../machinery/types.ts";
import { withoutToken } from "../auth/authenticate.ts";
import type { ApiCall, ApiContext } from "../context.ts";
import type { ResourceHandler, UpgradeHandler } from "../handler.ts";
import { proxyUpgrade, upgradeHeaders } from "../http/proxy-upgrade.ts";
import { admitConnection } from "./connect.ts";
import { rootRedirect, splitProxied, targetPath, throughProxy } from "./proxy-paths.ts";
import { serviceTarget, type Target, unreachable } from "./service-target.ts";

/** The parts of `[scheme:]name[:port]` in a URL. */
interface ProxyTargetName {
  readonly isTls: boolean;
  readonly name: string;
  /** The number or name of a port. If empty, the first port is used. */
  readonly port: string;
}

function parseProxyName(text: string): ProxyTargetName {
  const parts = text.split(":");
  const [scheme, name = "", port = ""] = parts.length === 3 ? parts : ["", ...parts];
  if (parts.length > 3 || !["", "http", "https"].includes(scheme ?? ""))
    throw new StatusError("BadRequest", `invalid proxy request ${JSON.stringify(text)}`);
  return { isTls: scheme === "https", name, port };
}

export const servePodProxy: ResourceHandler = (context, call) => serve(context, call, podTarget);
export const serveServiceProxy: ResourceHandler = (context, call) => serve(context, call, serviceTarget);

type FindTarget = (registry: Registry, namespace: string, wanted: ProxyTargetName) => Target;

async function serve(context: ApiContext, call: ApiCall, find: FindTarget): Promise<void> {
  const { registry, stopping } = context;
  const { info, request, response } = call;
  const wanted = parseProxyName(info.name);
  const target = find(registry, info.namespace, wanted);
  const path = splitProxied(request.url ?? "");
  const root = rootRedirect(path, request.method);
  if (root !== undefined) {
    response.writeHead(301, { Location: root, "Content-Length": 0 }).end();
    return;
  }
  await admitConnection(context, call.user, info);
  const clientDisconnected = new AbortController();
  response.on("close", () => clientDisconnected.abort());
  const signal = anySignal([clientDisconnected.signal, stopping]);
  const podResponse = await forward(call, target, targetPath(path), wanted.isTls, signal);
  const headers = withoutHopByHopHeaders(podResponse.headers);
  if (headers.location !== undefined) {
    const { host } = new URL(`${wanted.isTls ? "https" : "http"}://${target.host}:${target.port}`);
    headers.location = throughProxy(headers.location, path.prefix, [host, request.headers.host]);
  }
  response.writeHead(podResponse.statusCode ?? 502, headers);
  response.flushHeaders(); // the first byte of a stream may take a long time
  await pipeline(podResponse, response).catch(() => response.destroy()); // the client or the pod disconnected
  request.resume();
}

/** Passes a request that switches protocols on, such as one for a WebSocket. */
export const upgradeProxied: UpgradeHandler = async (context, { request, socket, head, info, user }) => {
  const wanted = parseProxyName(info.name);
  const find = info.resource === "pods" ? podTarget : serviceTarget;
  const target = find(context.registry, info.namespace, wanted);
  await admitConnection(context, user, info);
  const path = targetPath(splitProxied(request.url ?? ""));
  const outgoing = open({ request }, target, path, wanted.isTls, context.stopping, upgradeHeaders(request));
  await proxyUpgrade(outgoing, socket, head).catch((error) => {
    throw unreachable(error, target);
  });
};

function open(
  { request }: Pick<ApiCall, "request">,
  { host, port }: Target,
  path: string,
  isTls: boolean,
  signal: AbortSignal,
  extraHeaders: OutgoingHttpHeaders = {},
): ClientRequest {
  const headers = withoutHopByHopHeaders(withoutToken(request.headers));
  const options = { host, port, signal, method: request.method, path, headers: { ...headers, ...extraHeaders } };
  // Don't verify the certificates of pods: the API server can't know which authorities they use.
  return isTls ? httpsRequest({ ...options, rejectUnauthorized: false }) : httpRequest(options);
}

function forward(
  call: ApiCall,
  target: Target,
  path: string,
  isTls: boolean,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const { request } = call;
  return new Promise((resolve, reject) => {
    const outgoing = open(call, target, path, isTls, signal, framingOf(request));
    outgoing.on("response", resolve);
    outgoing.on("error", (error) => reject(unreachable(error, target)));
    request.pipe(outgoing);
  });
}

/** Headers that concern a single connection, so they are not passed on. */
const hopByHopHeaders = new Set([
  "connection",
  "keep-alive",
  "transfer-encoding",
  "upgrade",
  "te",
  "trailer",
  "proxy-connection",
]);

export const withoutHopByHopHeaders = (headers: IncomingHttpHeaders): IncomingHttpHeaders =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !hopByHopHeaders.has(name)));

/**
 * The header for a body of unknown length. Without it, Node sends the body of a DELETE or GET as it is, and the other
 * server takes it for the next request.
 */
export const framingOf = ({ headers }: IncomingMessage): OutgoingHttpHeaders => {
  const encoding = headers["transfer-encoding"];
  return encoding === undefined ? {} : { "transfer-encoding": encoding };
};

function podTarget(registry: Registry, namespace: string, { name, port }: ProxyTargetName): Target {
  const pod = registry.get("pods", namespace, name);
  if (pod === undefined) throw notFound({ group: "", plural: "pods" }, name);
  if (!pod.status?.podIP) throw new StatusError("BadRequest", `pod ${name} does not have a host assigned`);
  return { host: pod.status.podIP, port: port === "" ? firstPort(pod) : Number(port) || namedPort(pod, port) };
}

function namedPort({ metadata, spec }: Pod, portName: string): number {
  const containers = [...(spec?.containers ?? []), ...(spec?.initContainers ?? [])];
  const port = containers.flatMap(({ ports = [] }) => ports).find(({ name }) => name === portName);
  if (!port) throw new StatusError("BadRequest", `pod ${metadata?.name} has no port ${JSON.stringify(portName)}`);
  return port.containerPort;
}

const HTTP_PORT = 80;

const firstPort = ({ spec }: Pod): number =>
  spec?.containers.flatMap(({ ports = [] }) => ports).find(({ containerPort }) => containerPort)?.containerPort ??
  HTTP_PORT;
