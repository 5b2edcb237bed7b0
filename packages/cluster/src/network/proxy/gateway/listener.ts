/** What the Ingress proxy needs to handle a request: its listener, routing, and its own error responses. */
import type { IncomingMessage } from "node:http";
import type { IngressRoutes } from "../ingress-table.ts";
import { chooseBackend, hostName, pathOf } from "./match.ts";
import type { Upstreams } from "./upstreams.ts";

export interface IngressListener {
  readonly scheme: "http" | "https";
  readonly port: number;
  readonly upstreams: Upstreams;
  /** The id of the backend. Undefined if no rule matches and there is no default backend. */
  route(request: IncomingMessage): string | undefined;
}

export function route(routes: IngressRoutes, request: IncomingMessage): string | undefined {
  const path = pathOf(request.url ?? "");
  return path === undefined ? routes.defaultBackend : chooseBackend(routes, hostName(request.headers.host ?? ""), path);
}

/** Responses that the gateway itself sends. */
export const errorPages = {
  404: "default backend - 404\n",
  502: "502 Bad Gateway: the backend closed the connection or answered with something that is not HTTP\n",
  503: "503 Service Temporarily Unavailable: no endpoint of the backend is ready\n",
  504: "504 Gateway Timeout: the backend did not answer in time\n",
} as const;

export type ErrorStatus = keyof typeof errorPages;
