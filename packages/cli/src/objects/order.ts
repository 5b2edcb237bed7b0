/**
 * The order in which kinds are applied, so that every object is created after those to which it refers. Unknown kinds
 * come last.
 */
const order = [
  "Namespace",
  "CustomResourceDefinition",
  "StorageClass",
  "IngressClass",
  "ServiceAccount",
  "ClusterRole",
  "Role",
  "ClusterRoleBinding",
  "RoleBinding",
  "Secret",
  "ConfigMap",
  "PersistentVolume",
  "PersistentVolumeClaim",
  "NetworkPolicy",
  "PodDisruptionBudget",
  "Service",
  "DaemonSet",
  "StatefulSet",
  "Deployment",
  "Pod",
  "HorizontalPodAutoscaler",
  "Job",
  "CronJob",
  "Ingress",
];

const rank = (kind: string | undefined): number => {
  const position = order.indexOf(kind ?? "");
  return position === -1 ? order.length : position;
};

/** Sorts by kind. The sort is stable: objects of the same kind keep their order. */
export const inApplyOrder = <T extends { readonly kind?: string }>(objects: readonly T[]): T[] =>
  [...objects].sort((a, b) => rank(a.kind) - rank(b.kind));
