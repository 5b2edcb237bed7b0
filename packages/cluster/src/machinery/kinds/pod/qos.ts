/** Quality of service: how a pod is treated when memory runs out. */

import { items } from "../../defaulting.ts";
import { compareQuantities, parseQuantity } from "../../quantity.ts";
import type { ResourceList } from "../../resource-list.ts";
import type { ApiObject } from "../../types.ts";

const measured = ["cpu", "memory"];

export type QosClass = "Guaranteed" | "Burstable" | "BestEffort";

const isPositive = (amount: string | undefined) => amount !== undefined && (parseQuantity(amount) ?? 0n) > 0n;

const namesAny = (amounts: ResourceList = {}) => measured.some((name) => isPositive(amounts[name]));

/** Whether the container's requests equal its limits, for both CPU and memory. */
const isGuaranteed = ({ resources = {} }: ApiObject) => {
  const { limits = {}, requests = limits } = resources as { limits?: ResourceList; requests?: ResourceList };
  return measured.every(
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
    ({ resources }) => namesAny(resources?.requests) || namesAny(resources?.limits),
  );
  if (isBestEffort) return "BestEffort";
  return containers.every(isGuaranteed) ? "Guaranteed" : "Burstable";
}
