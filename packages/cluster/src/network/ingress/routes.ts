/** Computes the routes of each address from Ingress objects. Pure. */
import type { IngressBackend as BackendRef, HTTPIngressPath, Ingress } from "kubernetes-types/networking/v1.js";
import type { IngressPath, IngressRoutes } from "../proxy/ingress-table.ts";

/**
 * Merges Ingresses, oldest first. Rules for the same host are combined; if two define the same path, the older one
 * wins. If the rules of an Ingress name a host, its default backend applies to that host.
 */
export function mergeRoutes(ingresses: readonly Ingress[]): IngressRoutes {
  const hosts = new Map<string, { paths: IngressPath[]; defaultBackend?: string }>();
  const seenPaths = new Set<string>();
  let frontendDefault: string | undefined;
  for (const ingress of ingresses) {
    const defaultBackendId = backendId(ingress, ingress.spec?.defaultBackend);
    frontendDefault ??= defaultBackendId;
    for (const { host = "", http } of ingress.spec?.rules ?? []) {
      const entry = hosts.get(host.toLowerCase()) ?? { paths: [] };
      hosts.set(host.toLowerCase(), entry);
      if (defaultBackendId) entry.defaultBackend ??= defaultBackendId;
      for (const path of http?.paths ?? []) {
        const added = toPath(ingress, path);
        const pathKey = `${host.toLowerCase()} ${added.isExact} ${added.path}`;
        if (!seenPaths.has(pathKey)) entry.paths.push(added);
        seenPaths.add(pathKey);
      }
    }
  }
  for (const { paths } of hosts.values()) paths.sort(bySpecificity);
  return { hosts: Object.fromEntries(hosts), ...(frontendDefault && { defaultBackend: frontendDefault }) };
}

/** The backend's id. Undefined if there is no backend, or if it is not a Service. */
function backendId({ metadata }: Ingress, ref: BackendRef | undefined): string | undefined {
  const { name, port } = ref?.service ?? {};
  return name ? `${metadata?.namespace}/${name}:${port?.name ?? port?.number}` : undefined;
}

/** All backends of these Ingresses, without duplicates. */
export const backendIds = (ingresses: readonly Ingress[]): string[] => [
  ...new Set(
    ingresses
      .flatMap((ingress) => [ingress.spec?.defaultBackend, ...pathsOf(ingress)].map((ref) => backendId(ingress, ref)))
      .filter((id) => id !== undefined),
  ),
];

const pathsOf = ({ spec }: Ingress): BackendRef[] =>
  (spec?.rules ?? []).flatMap(({ http }) => (http?.paths ?? []).map(({ backend }) => backend));

/** The id of a backend that never has endpoints. Used for paths without a Service. */
const NO_BACKEND = "";

function toPath(ingress: Ingress, { path = "", pathType, backend }: HTTPIngressPath): IngressPath {
  const isExact = pathType === "Exact";
  // ImplementationSpecific paths are treated as prefixes, which some other controllers write as `/api/*`.
  const prefix = withoutTrailingSlashes(pathType === "ImplementationSpecific" ? path.replace(/\/\*$/, "/") : path);
  return { path: isExact ? path : prefix, isExact, backend: backendId(ingress, backend) ?? NO_BACKEND };
}

/** Doesn't use `/\/+$/`, which takes quadratic time on a long run of slashes. */
function withoutTrailingSlashes(path: string): string {
  let end = path.length;
  while (path[end - 1] === "/") end -= 1;
  return path.slice(0, end);
}

const bySpecificity = (a: IngressPath, b: IngressPath): number =>
  b.path.length - a.path.length || Number(b.isExact) - Number(a.isExact);
