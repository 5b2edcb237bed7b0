/**
 * Decides which host names a server answers to.
 *
 * A web page can point its own domain at 127.0.0.1 and then talk to a server there as if it were its own (DNS
 * rebinding). Its requests carry that domain in `Host`. So a server answers only to addresses, and to names that nobody
 * can register in public DNS. All others must be listed in `ALLOWED_HOSTS`.
 */
import { isIP } from "node:net";
import { hostname } from "node:os";
import { clusterDomain } from "./cluster-domain.ts";
import type { Environment } from "./request-guard.ts";

/** Reserved for private use or for clusters: nobody can register names below them in public DNS. */
const privateSuffixes = [".localhost", ".internal", ".test", ".svc", ".cluster.local"];

/** Returns a function that tells whether the server answers to a name, which must be in lower case and without port. */
export function hostRule(listed: readonly string[], env: Environment): (host: string) => boolean {
  const names = listed.map(nameOf).filter(Boolean);
  if (names.includes("*")) return () => true;
  const own = [env.HOSTNAME, env.POD_NAME, hostname()].map((name) => name?.toLowerCase());
  // In a cluster, `store` is also called `store.shop` after its namespace, and a pod `store-0.store` after its Service.
  const parents = [env.POD_NAMESPACE, env.NAMESPACE, env.SERVICE_NAME?.split(".")[0]].filter(Boolean);
  const suffixes = [
    ...privateSuffixes,
    `.svc.${clusterDomain(env).toLowerCase()}`,
    ...parents.map((parent) => `.${parent?.toLowerCase()}`),
    ...names.filter((name) => name.startsWith(".")),
  ];
  const exact = new Set([...own, ...names]);
  return (host) =>
    !host.includes(".") || isIP(host) !== 0 || exact.has(host) || suffixes.some((suffix) => host.endsWith(suffix));
}

/** The name in a `Host` header or a URL's authority: lower case, without port, brackets and a final dot. */
export const hostOf = (authority: string): string =>
  authority
    .trim()
    .toLowerCase()
    .replace(/:\d*$/, "")
    .replace(/^\[(.*)\]$/, "$1")
    .replace(/\.$/, "");

/**
 * People paste whole addresses: accept `https://shop.example.com:443/` for `shop.example.com`, and `*.example.com` for
 * `.example.com`.
 */
function nameOf(entry: string): string {
  const [authority = ""] = entry.replace(/^[a-z][a-z0-9+.-]*:\/\//i, "").split("/", 1);
  const name = hostOf(authority);
  return name.startsWith("*.") ? name.slice(1) : name;
}
