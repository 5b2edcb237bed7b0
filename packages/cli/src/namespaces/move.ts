/** Rewrites manifests for another namespace, so that a second installation can run beside the first. */
import type { Manifest } from "../objects/manifests.ts";

export interface Move {
  readonly from: string;
  readonly to: string;
}

const NAMESPACE_LABEL = "kubernetes.io/metadata.name";

/** Undefined for the Namespace itself: the new one may be somebody else's, whose labels are not ours to change. */
export function moveManifest(object: Manifest, move: Move, isNamespaced: boolean): Manifest | undefined {
  const { kind, metadata } = object;
  if (kind === "Namespace" && metadata.name === move.from) return undefined;
  if (kind === "Secret") return { ...object, metadata: { ...metadata, namespace: move.to } };
  // Under its own name, it would take the rights away from the first installation.
  if (kind === "ClusterRoleBinding")
    return { ...rewrite(object, "", move), metadata: { ...metadata, name: `${metadata.name}-${move.to}` } };
  if (kind === "Service") return withoutFixedAddresses(rewrite(object, "", move));
  // Other cluster-scoped objects are shared, and must go on serving the first installation.
  return isNamespaced ? rewrite(object, "", move) : object;
}

/** `field` is the name under which the value stands. For variables and label expressions, it is their name or key. */
function rewrite<T>(value: T, field: string, move: Move): T {
  if (typeof value === "string") return rewriteText(value, field, move) as T;
  if (Array.isArray(value)) return value.map((each) => rewrite(each, field, move)) as T;
  if (typeof value !== "object" || value === null) return value;
  const { name, key } = value as Record<string, unknown>;
  const fieldOf = (own: string): string => (own === "value" || own === "values" ? String(name ?? key) : own);
  return Object.fromEntries(Object.entries(value).map(([own, each]) => [own, rewrite(each, fieldOf(own), move)])) as T;
}

function rewriteText(text: string, field: string, { from, to }: Move): string {
  // The destination of backups stays where it is, even if it is a Service in the first namespace.
  if (field.startsWith("BACKUP_")) return text;
  if (text === from && (/namespaces?$/i.test(field) || field === NAMESPACE_LABEL)) return to;
  // So does the API server, `kubernetes.default.svc`.
  return text.replaceAll(new RegExp(`(?<!(?<![\\w-])kubernetes)\\.${from}\\.svc\\b`, "g"), `.${to}.svc`);
}

/** Only one Service in a cluster can have each of these. Without them, the cluster picks free ones. */
const FIXED_ADDRESSES = new Set([
  "nodePort",
  "healthCheckNodePort",
  "loadBalancerIP",
  "externalIPs",
  "clusterIP",
  "clusterIPs",
]);

const withoutFixedAddresses = (service: Manifest): Manifest =>
  JSON.parse(
    JSON.stringify(service, (field, value) =>
      FIXED_ADDRESSES.has(field) && String(value) !== "None" ? undefined : value,
    ),
  );
