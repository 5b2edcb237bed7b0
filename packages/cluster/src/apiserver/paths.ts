/** Paths that are not resources: discovery, version, health, metrics, OpenAPI. */

import { INEFFECTIVE_FAULTS_PATH } from "../machinery/fault-spec/api.ts";
import type { ApiCall, ApiContext } from "./context.ts";
import { KEYS_PATH, serveIssuer, serveKeys } from "./discovery/issuer.ts";
import { serveOpenApi } from "./discovery/openapi.ts";
import { serveCoreVersions, serveGroup, serveGroups, serveVersion as serveGroupVersion } from "./discovery/serve.ts";
import { health, isHealthPath } from "./health.ts";
import { methodNotAllowed, PathNotFoundError } from "./http/errors.ts";
import { sendBytes, sendJson } from "./http/respond.ts";
import { serverVersion } from "./version.ts";

type PathHandler = (context: ApiContext, call: ApiCall) => Promise<void> | void;

const rootPaths = [
  "/.well-known/openid-configuration",
  "/api",
  "/apis",
  "/healthz",
  "/livez",
  "/metrics",
  "/openapi/v2",
  "/openapi/v3",
  KEYS_PATH,
  "/readyz",
  "/version",
];

const handlersByPath: Readonly<Record<string, PathHandler>> = {
  "/": (_context, { response }) => sendJson(response, 200, { paths: rootPaths }),
  "/version": (_context, { response }) => sendJson(response, 200, serverVersion),
  "/metrics": ({ counters }, { response }) => sendBytes(response, 200, counters.render(), "text/plain; version=0.0.4"),
  "/healthz": health("healthz"),
  "/livez": health("livez"),
  "/readyz": health("readyz"),
  "/api": serveCoreVersions,
  "/apis": serveGroups,
  "/.well-known/openid-configuration": serveIssuer,
  [KEYS_PATH]: serveKeys,
  [INEFFECTIVE_FAULTS_PATH]: (context, { response }) => sendJson(response, 200, context.ineffectiveFaults?.() ?? {}),
};

export function servePath(context: ApiContext, call: ApiCall): Promise<void> | void {
  const { method, path } = call.info;
  if (method !== "GET" && method !== "HEAD") throw methodNotAllowed();
  const trimmed = path.length > 1 && path.endsWith("/") ? path.slice(0, -1) : path;
  return (handlersByPath[trimmed] ?? handlerOfNestedPath(trimmed))(context, call);
}

function handlerOfNestedPath(path: string): PathHandler {
  const [first, ...rest] = path.slice(1).split("/");
  if (first === "apis" && rest.length === 1) return (context, call) => serveGroup(context, call, rest[0] ?? "");
  if (first === "apis" && rest.length === 2)
    return (context, call) => serveGroupVersion(context, call, rest[0] ?? "", rest[1] ?? "");
  if (first === "api" && rest.length === 1)
    return (context, call) => serveGroupVersion(context, call, "", rest[0] ?? "");
  if (first === "openapi") return serveOpenApi;
  if (isHealthPath(first)) return health(first, rest.join("/"));
  throw new PathNotFoundError();
}
