/** Checks whether the systems' pods are accepted, have enough resources, and are ready. */
import { quantity } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { CAPACITY_ADVICE, lacksCapacity } from "../readiness/readiness.ts";
import type { ClusterFacts, Finding, NodeFacts, ResourceAmounts, Rule, SystemFacts } from "./types.ts";

/** How to solve the problem if the server refuses a pod with a matching message. */
const REMEDIES: readonly (readonly [pattern: RegExp, fix: (namespace: string) => string])[] = [
  [/PodSecurity/, (ns) => `label namespace ${ns} pod-security.kubernetes.io/enforce=baseline --overwrite`],
  [/exceeded quota|must specify/, (ns) => `edit resourcequota -n ${ns}`],
  [/usage per (Container|Pod)|limit to request ratio/, (ns) => `edit limitrange -n ${ns}`],
];

export const workloadRules: Readonly<Record<string, Rule<ClusterFacts>>> = {
  admission: ({ systems, kubectl }) =>
    systems.flatMap(({ refusals }) =>
      refusals.map(({ workload, namespace, message }): Finding => {
        const remedy = REMEDIES.find(([pattern]) => pattern.test(message))?.[1](namespace);
        return {
          level: "fault",
          what: `pods of ${workload} are refused in ${namespace}: ${message}`,
          means: `${workload} stays without pods`,
          fix: remedy ? `${kubectl} ${remedy}` : "change what the message names",
        };
      }),
    ),
  room({ systems, nodes, kubectl }) {
    const usable = nodes?.filter(({ isReady, isSchedulable }) => isReady && isSchedulable);
    if (usable === undefined) return [];
    if (usable.length === 0)
      return { level: "fault", what: "no node takes pods", means: "nothing starts", fix: `${kubectl} describe nodes` };
    return systems.filter(({ isUp }) => !isUp).flatMap((system) => capacityShortfall(system, usable));
  },
  ready: ({ systems, kubectl }) =>
    systems.flatMap(({ name, unready }) =>
      unready.map((what) => ({
        level: "fault",
        what,
        means: `${name} is up, but not whole`,
        fix: lacksCapacity(what)
          ? CAPACITY_ADVICE
          : `look at its events: ${kubectl} get events -A --field-selector type=Warning`,
      })),
    ),
};

/** A fault if the system requests more than these nodes have left. */
export function capacityShortfall(system: Pick<SystemFacts, "name" | "items">, nodes: readonly NodeFacts[]): Finding[] {
  const free = nodes.map((node) => node.free).reduce(add, { cpu: 0, memoryBytes: 0 });
  const wanted = totalRequests(system);
  if (wanted.cpu <= free.cpu && wanted.memoryBytes <= free.memoryBytes) return [];
  return [
    {
      level: "fault",
      what: `${system.name} asks for ${format(wanted)}; the nodes have ${format(free)} left`,
      means: "some of its pods stay Pending until there is room",
      fix: CAPACITY_ADVICE,
    },
  ];
}

const add = (a: ResourceAmounts, b: ResourceAmounts): ResourceAmounts => ({
  cpu: a.cpu + b.cpu,
  memoryBytes: a.memoryBytes + b.memoryBytes,
});
const format = ({ cpu, memoryBytes }: ResourceAmounts): string =>
  `${(cpu / 1000).toFixed(1)} cores and ${Math.round(memoryBytes / 2 ** 20)} MiB`;

/** The sum of what all its pods request. */
export function totalRequests({ items }: Pick<SystemFacts, "items">): ResourceAmounts {
  return items
    .filter(({ object }) => ["StatefulSet", "Deployment"].includes(object.kind))
    .map(({ object }) => {
      const { replicas = 1, template } = (object as StatefulSet).spec ?? {};
      const pod = requestedBy(template?.spec?.containers ?? []);
      return { cpu: pod.cpu * replicas, memoryBytes: pod.memoryBytes * replicas };
    })
    .reduce(add, { cpu: 0, memoryBytes: 0 });
}

type Containers = readonly { readonly resources?: { readonly requests?: Readonly<Record<string, string>> } }[];

export const requestedBy = (containers: Containers): ResourceAmounts =>
  containers
    .map(({ resources }) => ({
      cpu: quantity(resources?.requests?.cpu) * 1000,
      memoryBytes: quantity(resources?.requests?.memory),
    }))
    .reduce(add, { cpu: 0, memoryBytes: 0 });
