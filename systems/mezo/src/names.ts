/** Tells an installation's objects from those of its neighbours in the namespace. */
import { INSTALLATION_LABEL, type KubeObject, nameIn } from "@coracle/kube";

export interface Scope {
  /** Default: the one with the names of the manifests. */
  readonly installation?: string | undefined;
}

/** The installation's name for an object, a pod or an `app` of the manifests. */
export const ownName = ({ installation }: Scope, manifestName: string): string =>
  nameIn({ system: "mezo", name: installation }, manifestName);

/** What follows `coracle COMMAND` to address the installation. */
export const targetOf = ({ installation = "mezo" }: Scope): string =>
  installation === "mezo" ? installation : `mezo --release ${installation}`;

/** For workloads and their pods. */
export const isOwn = ({ installation = "mezo" }: Scope, { metadata }: KubeObject): boolean =>
  (metadata?.labels?.[INSTALLATION_LABEL] ?? "mezo") === installation;

/** The reverse of `ownName`. Undefined if the name can't be one of this installation's. */
export function manifestNameOf({ installation = "mezo" }: Scope, name: string): string | undefined {
  if (installation === "mezo") return name;
  if (!name.startsWith(`${installation}-`)) return undefined;
  const rest = name.slice(installation.length + 1);
  return rest.startsWith("ethereum") ? rest : `mezo-${rest}`;
}

/** The host of `ID@HOST:PORT` or of `"HOST:PORT"` in the settings, if it is a Service. */
const SERVICE_HOST = /(?<=[@"'])[a-z][a-z0-9-]*(?=(\.[a-z0-9-]+\.svc[a-z0-9.-]*)?:\d)/g;

/**
 * Gives a ConfigMap or Secret of one installation the name that it has in another. The validators and the sidecar that
 * the settings name change with it: with the former ones, a restored chain would dial the one that it was copied from.
 */
export function moved<T extends KubeObject & { data?: Record<string, string> }>(object: T, from: Scope, to: Scope): T {
  const moveHost = (host: string): string => {
    const service = manifestNameOf(from, host) ?? "";
    return /^(mezo-node-\d+|ethereum-sidecar)$/.test(service) ? ownName(to, service) : host;
  };
  const files = Object.entries(object.data ?? {}).map(([file, text]) => [
    file,
    file.endsWith(".toml") ? text.replace(SERVICE_HOST, moveHost) : text,
  ]);
  const name = object.metadata?.name ?? "";
  return {
    ...object,
    metadata: { ...object.metadata, name: ownName(to, manifestNameOf(from, name) ?? name) },
    ...(object.data && { data: Object.fromEntries(files) }),
  };
}

/** Backups have the names of the manifests, so that they fit every installation. */
export const MANIFESTS: Scope = {};
