/** Sums the resource requests and limits of a pod. */

import { items } from "../defaulting.ts";
import { add, max, pick, type ResourceList } from "../resource-list.ts";
import type { ApiObject } from "../types.ts";

/** Whether a pod as a whole can request and limit the resource (https://kep.k8s.io/2837). */
const isPodLevelResource = (resource: string): boolean =>
  resource === "cpu" || resource === "memory" || resource.startsWith("hugepages-");

/**
 * The peak of the containers' summed requests or limits. They run at the same time. Init containers run before them one
 * by one, except sidecars, which go on running.
 */
export function containersTotal(spec: ApiObject | undefined, kind: "requests" | "limits"): ResourceList {
  const amountsOf = ({ resources }: ApiObject): ResourceList => resources?.[kind] ?? {};
  let sidecars: ResourceList = {};
  let maxima: ResourceList = {};
  for (const container of items(spec?.initContainers)) {
    const together = add(sidecars, amountsOf(container));
    if (container.restartPolicy === "Always") sidecars = together;
    maxima = max(maxima, together);
  }
  return max(items(spec?.containers).map(amountsOf).reduce(add, sidecars), maxima);
}

/**
 * A pod's effective requests or limits. Pod-level resources replace the sum of its containers. The overhead of its
 * RuntimeClass is added, but not to limits that are unset.
 */
export function podTotal(spec: ApiObject | undefined, kind: "requests" | "limits"): ResourceList {
  const own: ResourceList = spec?.resources?.[kind] ?? {};
  const total = { ...containersTotal(spec, kind), ...pick(own, Object.keys(own).filter(isPodLevelResource)) };
  const overhead: ResourceList = spec?.overhead ?? {};
  return add(total, kind === "requests" ? overhead : pick(overhead, Object.keys(total)));
}
