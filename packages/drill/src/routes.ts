/** Finds the Service through which applications reach the members, and where it sends them. */
import { isKubeError, nameOf, resources } from "@coracle/kube";
import type { Pod, Service } from "kubernetes-types/core/v1.js";
import type { DrillContext } from "./context.ts";
import type { ServiceRoute } from "./plugin.ts";

const LABELS_OF_ONE_POD = ["statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index"];

const selects = ({ spec }: Service, { metadata }: Pod): boolean =>
  spec?.selector !== undefined &&
  Object.entries(spec.selector).every(([key, value]) => metadata?.labels?.[key] === value);

/** The Service's port that leads to that port of the pod. */
function portTo({ spec }: Service, pod: Pod, port: number): number | undefined {
  const declared = pod.spec?.containers.flatMap(({ ports = [] }) => ports).find((each) => each.containerPort === port);
  return spec?.ports?.find((each) => [port, declared?.name].includes(each.targetPort ?? each.port))?.port;
}

/**
 * Prefers a Service that selects only the leader. One for all members counts only if there is no other, such as one for
 * replicas or one whose endpoints an operator sets: applications would then choose between them. Pure.
 */
export function clientService(services: readonly Service[], pods: readonly Pod[], leader: Pod, port: number) {
  const candidates = services.filter((each) => each.spec?.clusterIP !== "None" && portTo(each, leader, port));
  const ours = candidates.filter((each) => !each.spec?.selector || pods.some((pod) => selects(each, pod)));
  const followsLeader = (service: Service): boolean =>
    pods.every((pod) => selects(service, pod) === (pod === leader)) &&
    !LABELS_OF_ONE_POD.some((label) => service.spec?.selector?.[label] !== undefined);
  const areAllForAll = ours.every((each) => pods.every((pod) => selects(each, pod)));
  return ours.find(followsLeader) ?? (areAllForAll ? ours[0] : undefined);
}

/** Writes through such a Service would end up in another workload. */
async function leadsElsewhere(context: DrillContext, service: Service): Promise<boolean> {
  if (!context.isMember) return false;
  const { items } = await context.kube.list(resources.pods, { namespace: context.namespace });
  return items.some((pod) => selects(service, pod) && !context.isMember?.(pod));
}

/** Call this when the system has settled. Undefined if there is no such Service, or no right to list Services. */
export async function findRoute(
  context: DrillContext,
  members: { pods(): readonly Pod[]; leader?(): string | undefined },
  port: number,
): Promise<ServiceRoute | undefined> {
  const { items } = await context.kube.list(resources.services, { namespace: context.namespace }).catch((error) => {
    if (isKubeError(error, "forbidden")) return { items: [] };
    throw error;
  });
  const pods = members.pods();
  const leader = pods.find((pod) => nameOf(pod) === members.leader?.());
  const service = leader && clientService(items, pods, leader, port);
  if (!service) return undefined;
  const [name, host, servicePort] = [nameOf(service), service.spec?.clusterIP, portTo(service, leader, port)];
  const isUsable = context.reachesServices && !(await leadsElsewhere(context, service));
  return {
    name,
    address: isUsable && host && servicePort ? { name, host, port: servicePort } : undefined,
    selectsAll: pods.every((pod) => selects(service, pod)),
    selects: (member) => members.pods().some((pod) => nameOf(pod) === member && selects(service, pod)),
  };
}
