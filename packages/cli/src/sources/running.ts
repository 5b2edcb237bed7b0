/** A workload that runs already. The cluster's objects stand in for its manifests. */
import { ifFound, type KubeClient, nameOf, type Resource, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { usageError } from "../errors.ts";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring, selectorText } from "../objects/objects.ts";

export interface WorkloadRef {
  /** Default: either. */
  readonly kind?: "StatefulSet" | "Deployment";
  readonly name: string;
}

const KINDS: Readonly<Record<string, Resource>> = {
  StatefulSet: resources.statefulSets,
  Deployment: resources.deployments,
};

/** The workload, and the Services that lead to its pods. Rejects with CliError if there is none. */
export async function runningObjects(kube: KubeClient, wanted: WorkloadRef, namespace: string): Promise<Manifest[]> {
  for (const [kind, type] of Object.entries(KINDS)) {
    if (kind !== (wanted.kind ?? kind)) continue;
    const found = await kube.get(type, wanted.name, { namespace }).catch(ifFound);
    if (found) return [found as Manifest, ...(await servicesOf(kube, found as StatefulSet, namespace))];
  }
  const lists = Object.entries(KINDS).map(async ([kind, type]) => {
    const list = await kube.list(type, { namespace }).catch(ignoring("forbidden"));
    return list?.items.map((each) => `${kind.toLowerCase()}/${nameOf(each)}`) ?? [];
  });
  const others = (await Promise.all(lists)).flat().join(", ");
  throw usageError(
    `The namespace ${namespace} has no ${wanted.kind ?? "StatefulSet or Deployment"} ${wanted.name}.${others && ` It has: ${others}.`} For another one, add --namespace NAME`,
  );
}

/** The pods are asked, since a leader's Service selects a label that their template lacks. */
async function servicesOf(kube: KubeClient, { spec }: StatefulSet, namespace: string): Promise<Manifest[]> {
  const services = await kube.list(resources.services, { namespace }).catch(ignoring("forbidden"));
  const pods = await kube.list(resources.pods, { namespace, labelSelector: selectorText(spec?.selector) });
  const selectsOne = (labels: readonly [string, string][]): boolean =>
    labels.length > 0 &&
    pods.items.some(({ metadata }) => labels.every(([key, value]) => metadata?.labels?.[key] === value));
  return (services?.items ?? [])
    .filter((service) => selectsOne(Object.entries(service.spec?.selector ?? {})))
    .map((service) => ({ ...service, apiVersion: "v1", kind: "Service" }) as Manifest);
}
