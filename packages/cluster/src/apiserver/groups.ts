/**
 * The built-in API groups with their `groupPriorityMinimum`. Discovery lists them, and kubectl tries them, in order.
 */
const groupPriorities: ReadonlyMap<string, number> = new Map([
  ["", 18000],
  ["apiregistration.k8s.io", 18000],
  ["apps", 17800],
  ["events.k8s.io", 17750],
  ["authentication.k8s.io", 17700],
  ["authorization.k8s.io", 17600],
  ["autoscaling", 17500],
  ["batch", 17400],
  ["certificates.k8s.io", 17300],
  ["networking.k8s.io", 17200],
  ["policy", 17100],
  ["rbac.authorization.k8s.io", 17000],
  ["storage.k8s.io", 16800],
  ["admissionregistration.k8s.io", 16700],
  ["apiextensions.k8s.io", 16700],
  ["scheduling.k8s.io", 16600],
  ["coordination.k8s.io", 16500],
  ["node.k8s.io", 16300],
  ["discovery.k8s.io", 16200],
  ["resource.k8s.io", 16200],
  ["flowcontrol.apiserver.k8s.io", 16100],
]);

/** Groups that Kubernetes does not have get the priority of custom resources. */
const CUSTOM_PRIORITY = 1000;

export const isKubernetesGroup = (group: string): boolean => groupPriorities.has(group);

export const groupPriority = (group: string): number => groupPriorities.get(group) ?? CUSTOM_PRIORITY;

const ranks = new Map([...groupPriorities.keys()].map((group, rank) => [group, rank]));

/** The position of a group in discovery. Groups that Kubernetes does not have come last. */
export const groupRank = (group: string): number => ranks.get(group) ?? ranks.size;
