/** The objects that stand for an installation in a namespace. A chart may have more than the manifests. */
import { type Resource, resource, resources } from "@coracle/kube";
import type { DeployedObject, SystemDeployment } from "../deployment/deployment.ts";
import { labelledObjects, SERVING_KINDS } from "../deployment/running-objects.ts";
import { withoutOthers } from "../ownership.ts";
import { isSame } from "./inventory.ts";

/** What charts make. */
const KINDS: Readonly<Record<string, Resource>> = {
  ...SERVING_KINDS,
  ConfigMap: resources.configMaps,
  Secret: resources.secrets,
  PersistentVolumeClaim: resources.persistentVolumeClaims,
  Job: resource("batch/v1", "jobs"),
  ServiceAccount: resource("v1", "serviceaccounts"),
  Role: resource("rbac.authorization.k8s.io/v1", "roles"),
  RoleBinding: resource("rbac.authorization.k8s.io/v1", "rolebindings"),
  NetworkPolicy: resource("networking.k8s.io/v1", "networkpolicies"),
  PodDisruptionBudget: resource("policy/v1", "poddisruptionbudgets"),
  HorizontalPodAutoscaler: resource("autoscaling/v2", "horizontalpodautoscalers"),
  PodMonitor: resource("monitoring.coreos.com/v1", "podmonitors"),
  PrometheusRule: resource("monitoring.coreos.com/v1", "prometheusrules"),
};

export async function listedObjects(
  deployment: SystemDeployment,
  namespace: string,
): Promise<readonly DeployedObject[]> {
  const planned = deployment.items.filter((item) => item.namespace === namespace);
  const own = await withoutOthers(deployment, planned);
  if (!deployment.isLabelled) return own;
  const lists = await Promise.all(Object.entries(KINDS).map((kind) => labelledObjects(deployment, ...kind)));
  return [...own, ...lists.flatMap((list) => list ?? []).filter((item) => !own.some((each) => isSame(each, item)))];
}
