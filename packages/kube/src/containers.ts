/** Finds a pod's own container among sidecars. A webhook may put those first, and statuses are sorted by name. */
import type { Container, ContainerStatus, Pod, PodTemplateSpec } from "kubernetes-types/core/v1.js";

const DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container";
/** Not all of the systems' pods have that annotation. */
const SERVERS =
  /^(kvstore|whitewater|blockchain-node|mezo-node|mojave-(sequencer|node|prover|signer)|bitcoin|ethereum)$/;
const MESH_PROXIES = /^(istio-proxy|linkerd-proxy)$/;

/**
 * The container that kubectl's annotation `default-container` names, else the one that is named like a server of
 * Coracle's, else the first that is no proxy of a mesh.
 */
export function mainContainer(pod: PodTemplateSpec | undefined): Container | undefined {
  const containers = pod?.spec?.containers ?? [];
  return (
    containers.find(({ name }) => name === pod?.metadata?.annotations?.[DEFAULT_CONTAINER]) ??
    containers.find(({ name }) => SERVERS.test(name)) ??
    containers.find(({ name }) => !MESH_PROXIES.test(name)) ??
    containers[0]
  );
}

/** The name of the `mainContainer`; empty if there is none. */
export const mainContainerName = (pod: PodTemplateSpec | undefined): string => mainContainer(pod)?.name ?? "";

/** The status of the `mainContainer`, once the kubelet has reported one. */
export const mainContainerStatus = (pod: Pod): ContainerStatus | undefined =>
  pod.status?.containerStatuses?.find(({ name }) => name === mainContainerName(pod));
