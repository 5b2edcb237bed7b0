/** The downward API: fields of the pod and resources of a container, as text. */
import type { Container, Pod, ResourceFieldSelector } from "kubernetes-types/core/v1.js";
import { parseQuantity } from "../machinery/quantity.ts";
import { ContainerError } from "./errors.ts";

/** The addresses that the pod's status will contain. They are known before it is written. */
export interface PodAddresses {
  readonly podIP: string;
  readonly hostIP: string;
}

type FieldReader = (pod: Pod, addresses: PodAddresses) => string | undefined;

const fields: Readonly<Record<string, FieldReader>> = {
  "metadata.name": (pod) => pod.metadata?.name,
  "metadata.namespace": (pod) => pod.metadata?.namespace,
  "metadata.uid": (pod) => pod.metadata?.uid,
  "metadata.labels": (pod) => formatMap(pod.metadata?.labels),
  "metadata.annotations": (pod) => formatMap(pod.metadata?.annotations),
  "spec.nodeName": (pod) => pod.spec?.nodeName,
  "spec.serviceAccountName": (pod) => pod.spec?.serviceAccountName ?? "default",
  "status.podIP": (_, { podIP }) => podIP,
  "status.podIPs": (_, { podIP }) => podIP,
  "status.hostIP": (_, { hostIP }) => hostIP,
  "status.hostIPs": (_, { hostIP }) => hostIP,
};

/** Formats labels and annotations for files: one `key="value"` per line, sorted. */
const formatMap = (map: Readonly<Record<string, string>> = {}): string =>
  Object.keys(map)
    .sort()
    .map((key) => `${key}=${JSON.stringify(map[key])}`)
    .join("\n");

/**
 * The value of `fieldPath`, such as `metadata.labels['key']`. Throws CreateContainerConfigError if Kubernetes does not
 * know the path.
 */
export function fieldValue(pod: Pod, fieldPath: string, addresses: PodAddresses): string {
  const reader = Object.hasOwn(fields, fieldPath) ? fields[fieldPath] : undefined;
  if (reader !== undefined) return reader(pod, addresses) ?? "";
  const [, map, key] = /^metadata\.(labels|annotations)\['(.+)'\]$/.exec(fieldPath) ?? [];
  if (map === "labels" || map === "annotations") return pod.metadata?.[map]?.[key ?? ""] ?? "";
  throw new ContainerError("CreateContainerConfigError", `unsupported fieldPath: ${fieldPath}`);
}

/** The node's resources. They replace limits that a container does not set. */
export interface NodeCapacity {
  readonly cpu: string;
  readonly memory: string;
}

/**
 * The amount of a resource in units of the divisor, rounded up. If there is no limit, the node's capacity is used; if
 * there is no request, 0.
 */
export function resourceValue(
  container: Container,
  { resource, divisor }: ResourceFieldSelector,
  node: NodeCapacity,
): string {
  const [kind, name = ""] = resource.split(".");
  if (kind !== "limits" && kind !== "requests") {
    throw new ContainerError("CreateContainerConfigError", `unsupported container resource: ${resource}`);
  }
  const fallback = kind === "limits" ? (node[name as keyof NodeCapacity] ?? "0") : "0";
  const quantity = container.resources?.[kind]?.[name] ?? container.resources?.limits?.[name] ?? fallback;
  const value = parseQuantity(quantity) ?? 0n;
  const unit = parseQuantity(!divisor || divisor === "0" ? "1" : divisor) || 1n;
  return String((value + unit - 1n) / unit);
}
