/**
 * Protects a server from web pages in a user's browser that are not meant to use it.
 *
 * A browser lets any page send requests to any address that the user can reach. The page can't read most answers, but
 * its writes are still carried out. Browsers say which page sends a request: `Host` is the name by which the page
 * addresses the server, and `Origin` and `Sec-Fetch-Site` tell where the page came from. Other programs don't send the
 * latter two, so this guard does not affect them.
 */
import type { IncomingHttpHeaders } from "node:http";
import { hostOf, hostRule } from "./allowed-hosts.ts";

export { clusterDomain } from "./cluster-domain.ts";
export { type SourceCheck, trustedNetworks } from "./trusted-networks.ts";
export { hostOf };

export type Environment = Readonly<Record<string, string | undefined>>;

export interface RequestGuardOptions {
  /**
   * The environment from which `ALLOWED_HOSTS` and `ALLOWED_ORIGINS` are read, as lists with commas or spaces. Default
   * `process.env`.
   */
  readonly env?: Environment | undefined;
  /** More names that this server answers to; `.example.com` means all names below it, `*` any name. */
  readonly hosts?: readonly string[] | undefined;
  /** Origins whose pages may use this server, such as `https://shop.example.com`; `*` means any. */
  readonly origins?: readonly string[] | undefined;
}

export interface GuardedRequest {
  readonly method?: string | undefined;
  readonly headers: IncomingHttpHeaders;
}

/** Why a request is not served. */
export interface RefusedRequest {
  readonly status: 403 | 415 | 421;
  /** Says what to set if the request should be served. */
  readonly message: string;
}

export type RequestGuard = (request: GuardedRequest) => RefusedRequest | undefined;

/** Returns a function that says why a request must be refused, or undefined. Call it before handling the request. */
export function requestGuard({ env = process.env, hosts = [], origins = [] }: RequestGuardOptions = {}): RequestGuard {
  const isOwnHost = hostRule([...hosts, ...splitList(env.ALLOWED_HOSTS)], env);
  const isAllowedOrigin = originRule([...origins, ...splitList(env.ALLOWED_ORIGINS)]);
  return (request) =>
    refuseUnknownHost(request, isOwnHost) ??
    refuseUnknownOrigin(request, isAllowedOrigin) ??
    refuseFormWithoutOrigin(request);
}

/** Returns a function that tells whether an origin is listed. `*` stands for any. */
export function originRule(listed: readonly string[]): (origin: string) => boolean {
  const origins = new Set(listed.map((origin) => origin.toLowerCase().replace(/\/$/, "")));
  return (origin) => origins.has("*") || origins.has(origin.toLowerCase());
}

function refuseUnknownHost(
  { headers }: GuardedRequest,
  isOwnHost: (host: string) => boolean,
): RefusedRequest | undefined {
  const host = authorityOf(headers);
  if (host === undefined || isOwnHost(hostOf(host))) return undefined;
  const name = quote(hostOf(host));
  return {
    status: 421,
    message: `this server does not answer to the name ${name}; add it to ALLOWED_HOSTS if it should`,
  };
}

function refuseUnknownOrigin(
  { method, headers }: GuardedRequest,
  isAllowedOrigin: (origin: string) => boolean,
): RefusedRequest | undefined {
  const site = headers["sec-fetch-site"];
  // Pages can't forge this header. Don't rely on `Origin` here: a proxy may have put another name into `Host`.
  if (site === "same-origin") return undefined;
  const origin = headers.origin?.toLowerCase();
  if (origin !== undefined) {
    if (isSameOrigin(origin, authorityOf(headers)) || isAllowedOrigin(origin)) return undefined;
    const name = quote(origin);
    return {
      status: 403,
      message: `pages of ${name} may not use this server; add it to ALLOWED_ORIGINS if they should`,
    };
  }
  if (site === undefined || site === "none" || isAllowedOrigin("*")) return undefined;
  // Allow users to follow a link from another site. The page with the link can't read the answer.
  if (method === "GET" && headers["sec-fetch-mode"] === "navigate" && headers["sec-fetch-dest"] === "document")
    return undefined;
  return {
    status: 403,
    message: "pages of other sites may not use this server; add their origin to ALLOWED_ORIGINS if they should",
  };
}

/** Content types that need no preflight request (Fetch standard, "CORS-safelisted request-header"). */
const CORS_SAFELISTED_TYPES = /^\s*(?:text\/plain|multipart\/form-data|application\/x-www-form-urlencoded)\s*(?:;|$)/i;

/**
 * Refuses forms from browsers that are too old to send an origin. Even those can't send JSON to other sites without a
 * preflight request.
 */
function refuseFormWithoutOrigin({ method = "GET", headers }: GuardedRequest): RefusedRequest | undefined {
  const isBrowser = headers.referer !== undefined || /^Mozilla\//.test(headers["user-agent"] ?? "");
  const hasOrigin = headers.origin !== undefined || headers["sec-fetch-site"] !== undefined;
  if (!isBrowser || hasOrigin || method === "GET" || method === "HEAD") return undefined;
  const type = headers["content-type"];
  if (type === undefined ? !hasBody(headers) : !CORS_SAFELISTED_TYPES.test(type)) return undefined;
  return { status: 415, message: "a browser must send application/json here" };
}

const hasBody = (headers: IncomingHttpHeaders): boolean =>
  headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;

/** HTTP/2 uses `:authority` instead of `Host`. */
function authorityOf(headers: IncomingHttpHeaders): string | undefined {
  const authority = headers[":authority"];
  return typeof authority === "string" ? authority : headers.host;
}

/** Compares names and ports. A proxy may have terminated TLS, so the scheme only gives the default port. */
function isSameOrigin(origin: string, authority: string | undefined): boolean {
  const [, scheme, originAuthority] = /^(https?):\/\/([^/]+)$/.exec(origin) ?? [];
  if (originAuthority === undefined || authority === undefined) return false;
  const port = scheme === "https" ? ":443" : ":80";
  const withoutDefaultPort = (name: string) => (name.endsWith(port) ? name.slice(0, -port.length) : name);
  return withoutDefaultPort(originAuthority) === withoutDefaultPort(authority.trim().toLowerCase());
}

const splitList = (text = ""): string[] => text.split(/[\s,;]+/).filter(Boolean);

/** Text from an unknown sender is shortened and kept on one line wherever it is shown. */
export const quote = (text: string): string => JSON.stringify(text.length > 100 ? `${text.slice(0, 100)}...` : text);
