/** Lists the init, sidecar, main and ephemeral containers of a pod's spec. */
import type { Container, ContainerStatus, Pod } from "kubernetes-types/core/v1.js";

/** `kubectl debug` adds ephemeral containers to a running pod. They don't affect when the pod ends. */
export type ContainerKind = "init" | "sidecar" | "main" | "ephemeral";

export interface NamedContainer {
  readonly kind: ContainerKind;
  readonly container: Container;
}

/** All containers of the pod in the order in which they start. */
export const containersOf = (pod: Pod): readonly NamedContainer[] => [
  ...(pod.spec?.initContainers ?? []).map((container) => ({ kind: kindOfInit(container), container })),
  ...(pod.spec?.containers ?? []).map((container) => ({ kind: "main" as const, container })),
  ...(pod.spec?.ephemeralContainers ?? []).map((container) => ({ kind: "ephemeral" as const, container })),
];

const kindOfInit = (container: Container): ContainerKind =>
  (container as { restartPolicy?: string }).restartPolicy === "Always" ? "sidecar" : "init";

export function containerNamed(pod: Pod, name: string): Container {
  const found = containersOf(pod).find(({ container }) => container.name === name);
  return found?.container ?? { name };
}

export const containerStatusNamed = ({ status }: Pod, name: string): ContainerStatus | undefined =>
  [status?.initContainerStatuses, status?.containerStatuses, status?.ephemeralContainerStatuses]
    .flat()
    .find((each) => each?.name === name);
