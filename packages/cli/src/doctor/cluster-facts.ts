/** Collects facts about a cluster without changing it. Reviews of permissions and dry runs leave no objects behind. */

import { type KubeClient, type KubeObject, quantity, resource, resources } from "@coracle/kube";
import type { Node, Pod, Service } from "kubernetes-types/core/v1.js";
import { planDeployment, podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import type { System } from "../deployment/systems.ts";
import { CliError } from "../errors.ts";
import { ignoring, nodes as nodeResource, trueCondition } from "../objects/objects.ts";
import { publicImages } from "./public-images.ts";
import { missingRights } from "./rights.ts";
import { inspectSystem } from "./system-facts.ts";
import type { ClusterFacts, Finding, NodeFacts } from "./types.ts";
import { capacityShortfall, requestedBy } from "./workload-rules.ts";

const EVERYWHERE = { namespace: "*" };
/** Only the embedded cluster serves this. */
const EMBEDDED_API = "/apis/faults.coracle.dev/v1";
const kinds = {
  storageClasses: resource("storage.k8s.io/v1", "storageclasses", { namespaced: false }),
  ingressClasses: resource("networking.k8s.io/v1", "ingressclasses", { namespaced: false }),
  daemonSets: resource("apps/v1", "daemonsets"),
};
/** Matches nodes of cloud providers, which also offer load balancers. */
const CLOUD = /^(aws|gce|azure|digitalocean|hcloud|linode|openstack|oci|ibm|vultr|scaleway|ovh)/;

export async function inspectCluster(
  kube: KubeClient,
  systems: readonly System[],
  kubectl: string,
): Promise<ClusterFacts> {
  const list = async <T extends KubeObject>(kind: Parameters<typeof kube.list<T>>[0]) =>
    (await ifAllowed(kube.list(kind, EVERYWHERE)))?.items;
  const [
    version,
    isEmbedded,
    hasMetrics,
    storageClasses,
    ingressClasses,
    nodes,
    pods,
    services,
    daemonSets,
    kubeDeployments,
  ] = await Promise.all([
    kube.raw<{ readonly major: string; readonly minor: string }>({ method: "GET", path: "/version" }),
    isServed(kube, EMBEDDED_API),
    isServed(kube, "/apis/metrics.k8s.io/v1beta1"),
    list(kinds.storageClasses),
    list(kinds.ingressClasses),
    list(nodeResource),
    list(resources.pods),
    list(resources.services),
    list(kinds.daemonSets),
    list(resources.deployments),
  ]);
  const plans = await Promise.all(systems.map((system) => plan(kube, system)));
  const deployments = plans.flatMap((each) => ("kube" in each ? [each] : []));
  return {
    kubectl,
    isEmbedded,
    version: { major: Number.parseInt(version.major, 10), minor: Number.parseInt(version.minor, 10) },
    systems: await Promise.all(deployments.map(inspectSystem)),
    unknownKinds: plans.flatMap((each) => ("message" in each ? [each] : [])),
    missingRights: await missingRights(kube, deployments),
    storageClasses,
    nodes: nodes?.map((node) => nodeFacts(node, pods ?? [])),
    controllers:
      daemonSets && kubeDeployments && [...daemonSets, ...kubeDeployments].map(({ metadata }) => metadata?.name ?? ""),
    hasLoadBalancer: services && (nodes?.some(isOfCloud) || services.some(hasAddress)),
    ingressClasses,
    hasMetrics,
    dnsEndpoints: await dnsEndpoints(kube, services),
    apiPorts: await apiPorts(kube),
  };
}

/** A context may name the embedded cluster too. */
export const isEmbeddedCluster = (kube: KubeClient): Promise<boolean> => isServed(kube, EMBEDDED_API);

/** The warnings about images alone, for `coracle up`. The embedded cluster pulls no images. */
export async function inspectImages({ kube, items }: SystemDeployment): Promise<readonly Finding[]> {
  if (await isEmbeddedCluster(kube)) return [];
  const nodes = (await ifAllowed(kube.list(nodeResource)))?.items.map((node) => nodeFacts(node, []));
  return publicImages(items, nodes);
}

/**
 * Whether a system that is not up yet fits, for `coracle up`. Only a warning: an autoscaler may add nodes, and other pods
 * may end or be preempted. Nodes that are not ready count, since the cluster may just have started.
 */
export async function inspectCapacity(deployment: SystemDeployment): Promise<readonly Finding[]> {
  const { kube, system, items } = deployment;
  const nodes = await ifAllowed(kube.list(nodeResource));
  if (!nodes || (await ifAllowed(podsOf(deployment)))?.length) return [];
  const pods = (await ifAllowed(kube.list(resources.pods, EVERYWHERE)))?.items ?? [];
  const usable = nodes.items.map((node) => nodeFacts(node, pods)).filter((node) => node.isSchedulable || !node.isReady);
  return capacityShortfall({ name: system.name, items }, usable).map((finding) => ({ ...finding, level: "warning" }));
}

const isServed = (kube: KubeClient, path: string): Promise<boolean> =>
  kube.raw({ method: "GET", path }).then(
    () => true,
    () => false,
  );

/** Undefined if the user may not read this. */
const ifAllowed = <T>(answer: Promise<T>): Promise<T | undefined> => answer.catch(ignoring("forbidden", "not-found"));

async function plan(kube: KubeClient, system: System) {
  try {
    return await planDeployment(kube, system);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { system: system.name, message: error.message };
  }
}

function nodeFacts(node: Node, pods: readonly Pod[]): NodeFacts {
  const { metadata, spec, status } = node;
  const podsOnNode = pods.filter(
    (pod) => pod.spec?.nodeName === metadata?.name && !/Succeeded|Failed/.test(pod.status?.phase ?? ""),
  );
  const requested = requestedBy(podsOnNode.flatMap((pod) => pod.spec?.containers ?? []));
  return {
    name: metadata?.name ?? "",
    images: (status?.images ?? []).flatMap(({ names }) => names ?? []),
    isReady: trueCondition(node, "Ready") !== undefined,
    isSchedulable: !spec?.unschedulable && !spec?.taints?.some(({ effect }) => effect !== "PreferNoSchedule"),
    podRanges: spec?.podCIDRs,
    architecture: status?.nodeInfo?.architecture ?? "",
    free: {
      cpu: quantity(status?.allocatable?.cpu) * 1000 - requested.cpu,
      memoryBytes: quantity(status?.allocatable?.memory) - requested.memoryBytes,
    },
  };
}

const isOfCloud = ({ spec }: Node): boolean => CLOUD.test(spec?.providerID ?? "");
const hasAddress = ({ status }: Service): boolean => (status?.loadBalancer?.ingress ?? []).length > 0;

/** The number of ready DNS pods. Undefined if there is no Service kube-dns, as on OpenShift. */
async function dnsEndpoints(kube: KubeClient, services: readonly Service[] | undefined): Promise<number | undefined> {
  const isDns = ({ metadata }: Service): boolean =>
    metadata?.namespace === "kube-system" && metadata.name === "kube-dns";
  if (!services?.some(isDns)) return undefined;
  const slices = await slicesOf(kube, "kube-system", "kube-dns");
  return slices?.flatMap(({ endpoints = [] }) => endpoints.filter(({ conditions }) => conditions?.ready !== false))
    .length;
}

async function apiPorts(kube: KubeClient): Promise<readonly number[]> {
  const slices = (await slicesOf(kube, "default", "kubernetes")) ?? [];
  return [...new Set(slices.flatMap(({ ports = [] }) => ports.flatMap(({ port }) => port ?? [])))];
}

const slicesOf = async (kube: KubeClient, namespace: string, service: string) =>
  (
    await ifAllowed(
      kube.list(resources.endpointSlices, { namespace, labelSelector: `kubernetes.io/service-name=${service}` }),
    )
  )?.items;
