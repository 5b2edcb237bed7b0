/** Chooses the backend for a request. Pure. See kubernetes.io/docs/concepts/services-networking/ingress/#path-types */
import type { IngressPath, IngressRoutes } from "../ingress-table.ts";

/**
 * Rules for the exact host take precedence over those for `*.domain`, and these over rules without a host. Among them,
 * the longest path wins, and an exact path wins over a prefix. If no rule matches, the host's default backend is used,
 * then that of the frontend. Undefined if there is none.
 */
export function chooseBackend(routes: IngressRoutes, host: string, path: string): string | undefined {
  const hosts = candidates(host).flatMap((name) => (Object.hasOwn(routes.hosts, name) ? [routes.hosts[name]] : []));
  for (const entry of hosts) {
    const matched = entry?.paths.find((rule) => matchesPath(rule, path));
    if (matched) return matched.backend;
  }
  return hosts.find((entry) => entry?.defaultBackend)?.defaultBackend ?? routes.defaultBackend;
}

/** A wildcard replaces exactly one label. */
export const candidates = (host: string): string[] => [host, host.replace(/^[^.]+/, "*"), ""];

/** A `Host` header or server name in lower case, without port and final dot. */
export const hostName = (host: string): string => host.toLowerCase().replace(/:\d*$/, "").replace(/\.$/, "");

const matchesPath = ({ path: rule, isExact }: IngressPath, path: string): boolean =>
  path === rule || (!isExact && path.startsWith(`${rule}/`));

/**
 * The path of a request target, with `.` and `..` resolved. Backends resolve them too, so `/public/../admin` must not
 * match a rule for `/public`. Undefined if the target is not a path (`*` or an authority).
 */
export function pathOf(target: string): string | undefined {
  if (!target.startsWith("/") && !/^https?:\/\//i.test(target)) return undefined;
  // If the target begins with "//", it is still a path, not an authority.
  const absolute = target.startsWith("/") ? `http://host${target}` : target;
  return URL.canParse(absolute) ? new URL(absolute).pathname : undefined;
}
