/** Computes a pod's quality of service (QoS) class from its requests and limits. */

import { items } from "../../defaulting.ts";
import { compareQuantities, parseQuantity } from "../../quantity.ts";
import type { ResourceList } from "../../resource-list.ts";
import type { ApiObject } from "../../types.ts";

const qosResources = ["cpu", "memory"];

export type QosClass = "Guaranteed" | "Burstable" | "BestEffort";

const isPositive = (amount: string | undefined) => amount !== undefined && (parseQuantity(amount) ?? 0n) > 0n;

const hasQosResource = (amounts: ResourceList = {}) => qosResources.some((name) => isPositive(amounts[name]));

/** Whether the container's requests equal its limits, for both CPU and memory. */
const isGuaranteed = ({ resources = {} }: ApiObject) => {
  const { limits = {}, requests = limits } = resources as { limits?: ResourceList; requests?: ResourceList };
  return qosResources.every(
    (name) => isPositive(limits[name]) && compareQuantities(limits[name]!, requests[name] ?? limits[name]!) === 0,
  );
};

/**
 * Guaranteed, Burstable or BestEffort; see the Kubernetes page on pod QoS. If a pod has pod-level resources, its
 * containers don't matter.
 */
export function qosClassOf(spec: ApiObject): QosClass {
  const hasPodLevelResources = ["requests", "limits"].some(
    (kind) => Object.keys(spec.resources?.[kind] ?? {}).length > 0,
  );
  const containers = hasPodLevelResources ? [spec] : [...items(spec.initContainers), ...items(spec.containers)];
  const isBestEffort = !containers.some(
    ({ resources }) => hasQosResource(resources?.requests) || hasQosResource(resources?.limits),
  );
  if (isBestEffort) return "BestEffort";
  return containers.every(isGuaranteed) ? "Guaranteed" : "Burstable";
}
