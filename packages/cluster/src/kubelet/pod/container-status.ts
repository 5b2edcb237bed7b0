/** The status of one container: waiting, running or terminated, with the reasons that Kubernetes uses. */
import type {
  ContainerState as ApiState,
  Container,
  ContainerStatus,
  Pod,
  VolumeMount,
} from "kubernetes-types/core/v1.js";
import { timestamp } from "../../machinery/time.ts";
import type { NamedContainer } from "../containers.ts";
import { imageIdOf } from "../images/reference.ts";
import { isReadyNow } from "./conditions.ts";
import {
  type ContainerState,
  hasProcess,
  hasStarted,
  isInitialized,
  type PodState,
  type Termination,
} from "./state.ts";

export function containerStatusOf(
  pod: Pod,
  { container }: NamedContainer,
  state: PodState,
  phase: string,
): ContainerStatus {
  const current = state.containers[container.name];
  const image = container.image ?? "";
  if (current === undefined) {
    return { name: container.name, image, imageID: "", ready: false, restartCount: 0, started: false, state: {} };
  }
  const apiState = apiStateOf(pod, current, state, phase);
  const last = apiState.terminated === undefined ? (current.ended ?? current.last) : current.last;
  return {
    ...(current.containerID && { containerID: current.containerID }),
    image,
    imageID: current.attempt > 0 ? imageIdOf(image) : "",
    lastState: last ? { terminated: terminatedOf(last) } : {},
    name: container.name,
    ready: current.kind !== "ephemeral" && isReadyNow(state, current),
    restartCount: Math.max(0, current.attempt - 1),
    started: hasStarted(current),
    state: apiState,
    ...(current.attempt > 0 && allocatedTo(container)),
  } as ContainerStatus;
}

/** The resources and volumes that a started container received. */
function allocatedTo({ resources = {}, volumeMounts = [] }: Container) {
  return {
    ...(resources.requests && { allocatedResources: resources.requests }),
    resources,
    ...(volumeMounts.length > 0 && { volumeMounts: volumeMounts.map(mountStatus) }),
  };
}

const mountStatus = ({ mountPath, name, readOnly }: VolumeMount) => ({
  mountPath,
  name,
  ...(readOnly && { readOnly, recursiveReadOnly: "Disabled" }),
});

function apiStateOf(pod: Pod, current: ContainerState, state: PodState, phase: string): ApiState {
  if (hasProcess(current)) return { running: { startedAt: timestamp(current.startedAt ?? 0) } };
  if (current.waiting && phase !== "Failed" && state.deletion === undefined) return { waiting: current.waiting };
  if (current.ended) return { terminated: terminatedOf(current.ended) };
  return { waiting: current.waiting ?? { reason: defaultWaitingReason(pod, current, state) } };
}

const defaultWaitingReason = (pod: Pod, current: ContainerState, state: PodState): string => {
  const hasInit = (pod.spec?.initContainers ?? []).length > 0;
  return hasInit && current.kind !== "ephemeral" && (current.kind !== "main" || !allInitialized(state))
    ? "PodInitializing"
    : "ContainerCreating";
};

const allInitialized = (state: PodState): boolean =>
  Object.values(state.containers).every(
    (each) => each.kind === "main" || each.kind === "ephemeral" || isInitialized(each),
  );

const terminatedOf = (end: Termination) => ({
  containerID: end.containerID,
  exitCode: end.exitCode,
  finishedAt: timestamp(end.finishedAt),
  ...(end.message && { message: end.message }),
  reason: end.reason,
  startedAt: timestamp(end.startedAt),
});
