/** The URLs of proxied requests and of the redirects in their responses. Pure. */

/** A proxied URL: the part up to `/proxy`, and the rest exactly as the client wrote it. */
export interface ProxiedPath {
  readonly prefix: string;
  readonly rest: string;
}

const PROXIED = /^(\/api\/v1\/namespaces\/[^/]+\/(?:pods|services)\/[^/]+\/proxy)(.*)$/s;

export function splitProxied(url: string): ProxiedPath {
  const [, prefix = "", rest = ""] = PROXIED.exec(url) ?? [];
  return { prefix, rest };
}

/** The path and query for the target. Decoding and encoding them again could change them. */
export const targetPath = ({ rest }: ProxiedPath): string => (rest.startsWith("/") ? rest : `/${rest}`);

/**
 * Where to send clients that ask for the root without a slash at the end. Without that slash, relative links of the
 * page would not lead through the proxy. Undefined for all other requests.
 */
export function rootRedirect({ prefix, rest }: ProxiedPath, method: string | undefined): string | undefined {
  const isRead = method === "GET" || method === "HEAD";
  return isRead && !rest.startsWith("/") ? `${prefix}/${rest}` : undefined;
}

/**
 * Makes a target's redirect to itself lead through the proxy again. `hosts` are the names of the target and of the API
 * server, as the client wrote it. Redirects to other hosts, and relative ones, stay as they are.
 */
export function throughProxy(location: string, prefix: string, hosts: readonly (string | undefined)[]): string {
  const isRelative = !/^(?:[a-z][a-z\d+.-]*:)?\//i.test(location);
  if (isRelative || !URL.canParse(location, PLACEHOLDER_ORIGIN)) return location;
  const { host, pathname, search, hash } = new URL(location, PLACEHOLDER_ORIGIN);
  const isToTarget = host === new URL(PLACEHOLDER_ORIGIN).host || hosts.includes(host);
  return isToTarget && !pathname.startsWith(prefix) ? `${prefix}${pathname}${search}${hash}` : location;
}

/** The base for locations that are only a path. */
const PLACEHOLDER_ORIGIN = "http://target.invalid";
