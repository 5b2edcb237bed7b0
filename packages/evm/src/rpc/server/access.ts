/**
 * Controls which web pages may use the server. A page can send requests to every address that its visitor can reach, so
 * a node on a loopback address needs this check as much as one on the internet. Programs send no `Origin` and are not
 * affected.
 */
import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { type GuardedRequest, hostOf, originRule, quote } from "@coracle/base/request-guard";

export interface AccessOptions {
  /**
   * The host names of this server, apart from IP addresses. `*` allows any. Default: `localhost`. The check prevents
   * DNS rebinding.
   */
  readonly hosts?: readonly string[] | undefined;
  /**
   * The origins whose pages may use the server, such as `https://wallet.example`. `*` allows any. Default: those of
   * this machine.
   */
  readonly origins?: readonly string[] | undefined;
  /** An additional check, which runs first. If it returns a refusal, the request is refused. */
  readonly guard?: RequestGuard | undefined;
}

export type RequestGuard = (
  request: GuardedRequest,
) => { readonly status: number; readonly message: string } | undefined;

export interface Access {
  readonly refusal: RequestGuard;
  /** Returns the headers that allow a page to read the answer. */
  corsHeaders(headers: IncomingHttpHeaders): Readonly<Record<string, string>>;
}

export function createAccess({ hosts = ["localhost"], origins = [], guard }: AccessOptions = {}): Access {
  const names = new Set(hosts.map(hostOf));
  const isListed = originRule(origins);
  const isOwnName = (name: string) => names.has("*") || names.has(name) || isIP(name) !== 0;
  /** Cached, because clients send the same host with every request. */
  let lastAcceptedHost: string | undefined;
  const isForeign = (host: string): boolean => {
    if (host === lastAcceptedHost) return false;
    if (!isOwnName(hostOf(host))) return true;
    lastAcceptedHost = host;
    return false;
  };
  const isAllowedOrigin = (origin: string) => isListed(origin) || isLocal(origin);
  return {
    refusal: (request) => {
      const refused = guard?.(request);
      if (refused) return refused;
      const { host, origin, upgrade } = request.headers;
      if (host !== undefined && isForeign(host))
        return {
          status: 403,
          message: `invalid host specified: add ${quote(hostOf(host))} to the allowed hosts if this server has that name`,
        };
      // Over HTTP, browsers hide answers from other origins' pages and ask for permission before they send JSON. For
      // WebSockets they do neither.
      if (upgrade !== undefined && origin !== undefined && !isAllowedOrigin(origin))
        return {
          status: 403,
          message: `pages of ${quote(origin)} may not use this server: add it to the allowed origins if they should`,
        };
      return undefined;
    },
    corsHeaders: ({ origin }): Readonly<Record<string, string>> =>
      origin === undefined || !isAllowedOrigin(origin)
        ? {}
        : {
            "access-control-allow-origin": isListed("*") ? "*" : origin,
            "access-control-allow-methods": "POST, GET",
            "access-control-allow-headers": "content-type",
            "access-control-expose-headers": "x-block-height",
            "access-control-max-age": "600",
            vary: "Origin",
          },
  };
}

const isLocal = (origin: string): boolean => {
  const name = hostOf(origin.replace(/^https?:\/\//i, ""));
  return /^https?:/i.test(origin) && (name === "localhost" || name === "::1" || /^127(\.\d+){3}$/.test(name));
};
