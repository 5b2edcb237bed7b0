import type { EndpointAddress, EndpointSubset, Endpoints, Service } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { type Backend, groupByPorts, isHeadless, targetReference } from "./addresses.ts";

const MANAGED_BY = "endpoints.kubernetes.io/managed-by";
export const HEADLESS_LABEL = "service.kubernetes.io/headless";

const addressOf = ({ pod, address, hostname }: Backend): EndpointAddress => ({
  ip: address,
  ...(hostname && { hostname }),
  nodeName: pod.spec?.nodeName,
  targetRef: targetReference(pod),
});

function subsetOf(backends: readonly Backend[], publishesNotReady: boolean): EndpointSubset {
  const isListed = ({ isReady }: Backend) => isReady || publishesNotReady;
  const addresses = backends.filter(isListed).map(addressOf);
  const notReadyAddresses = backends.filter((backend) => !isListed(backend)).map(addressOf);
  const ports = (backends[0]?.ports ?? []).map(({ name, ...port }) => ({ ...(name && { name }), ...port }));
  return {
    ...(addresses.length > 0 && { addresses }),
    ...(notReadyAddresses.length > 0 && { notReadyAddresses }),
    ...(ports.length > 0 && { ports }),
  };
}

export function endpointsFor(service: Stored<Service>, backends: readonly Backend[]): Endpoints {
  const publishesNotReady = service.spec?.publishNotReadyAddresses === true;
  const listed = backends.filter(({ isTerminating }) => publishesNotReady || !isTerminating);
  const subsets = [...groupByPorts(service, listed).values()].map((group) => subsetOf(group, publishesNotReady));
  const { name, namespace, labels } = service.metadata;
  return {
    apiVersion: "v1",
    kind: "Endpoints",
    metadata: {
      name,
      namespace,
      labels: { ...labels, [MANAGED_BY]: "endpoint-controller", ...(isHeadless(service) && { [HEADLESS_LABEL]: "" }) },
    },
    ...(subsets.length > 0 && { subsets }),
  };
}
