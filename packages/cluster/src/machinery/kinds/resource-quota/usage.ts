/** How much an object uses of each resource that a ResourceQuota can limit. Pure. */

import { items } from "../../defaulting.ts";
import type { ResourceKey } from "../../descriptor.ts";
import { isTerminated } from "../../pod-spec/phase.ts";
import { podTotal } from "../../pod-spec/total.ts";
import type { ResourceList } from "../../resource-list.ts";
import type { ApiObject } from "../../types.ts";

const ONE = "1";
const usageByKind: Readonly<Record<ResourceKey, (object: ApiObject) => ResourceList>> = {
  pods: podUsage,
  services: serviceUsage,
  persistentvolumeclaims: claimUsage,
  configmaps: () => ({ configmaps: ONE }),
  secrets: () => ({ secrets: ONE }),
  replicationcontrollers: () => ({ replicationcontrollers: ONE }),
  resourcequotas: () => ({ resourcequotas: ONE }),
};

/** The usage of all resources, whichever of them a quota limits. */
export const usageOf = (key: ResourceKey, object: ApiObject): ResourceList => ({
  [`count/${key}`]: ONE,
  ...usageByKind[key]?.(object),
});

/** The kinds that count towards a quota with these names. */
export function countedKinds(names: readonly string[]): ResourceKey[] {
  const kinds = names.flatMap((name) => {
    if (name.startsWith("count/")) return [name.slice("count/".length)];
    if (name.startsWith("services")) return ["services"];
    if (name === "persistentvolumeclaims" || name.endsWith("storage") || name.includes(".storageclass.storage.k8s.io/"))
      return name.includes("ephemeral") ? ["pods"] : ["persistentvolumeclaims"];
    return usageByKind[name] ? [name] : ["pods"];
  });
  return [...new Set(kinds)];
}

function podUsage(pod: ApiObject): ResourceList {
  if (isTerminated(pod)) return {};
  return { pods: ONE, ...computeUsage(podTotal(pod.spec, "requests"), podTotal(pod.spec, "limits")) };
}

/** `cpu` is another name for `requests.cpu`; likewise `memory`, `ephemeral-storage` and `hugepages-SIZE`. */
export function computeUsage(requests: ResourceList, limits: ResourceList): ResourceList {
  const usage: Record<string, string> = {};
  for (const [name, quantity] of Object.entries(requests)) {
    usage[`requests.${name}`] = quantity;
    if (name.startsWith("hugepages-")) usage[name] = quantity;
  }
  for (const name of ["cpu", "memory", "ephemeral-storage"]) {
    if (requests[name] !== undefined) usage[name] = requests[name];
    if (limits[name] !== undefined) usage[`limits.${name}`] = limits[name];
  }
  return usage;
}

function serviceUsage({ spec }: ApiObject): ResourceList {
  return {
    services: ONE,
    "services.nodeports": String(nodePortsOf(spec ?? {})),
    "services.loadbalancers": spec?.type === "LoadBalancer" ? ONE : "0",
  };
}

/** A load balancer can turn off the allocation of node ports. Then only the ports that it names itself count. */
function nodePortsOf({ type, ports, allocateLoadBalancerNodePorts }: ApiObject): number {
  if (type !== "NodePort" && type !== "LoadBalancer") return 0;
  const skipsAllocation = type === "LoadBalancer" && allocateLoadBalancerNodePorts === false;
  return items(ports).filter(({ nodePort }) => !skipsAllocation || nodePort).length;
}

function claimUsage({ spec }: ApiObject): ResourceList {
  const storage: string = spec?.resources?.requests?.storage ?? "0";
  const { storageClassName } = spec ?? {};
  const prefix = `${storageClassName}.storageclass.storage.k8s.io`;
  return {
    persistentvolumeclaims: ONE,
    "requests.storage": storage,
    ...(storageClassName && { [`${prefix}/requests.storage`]: storage, [`${prefix}/persistentvolumeclaims`]: ONE }),
  };
}
