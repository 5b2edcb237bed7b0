/** The pod's status in the form that Kubernetes uses, computed from its spec and state. Pure. */
import type { Pod, PodStatus } from "kubernetes-types/core/v1.js";
import { qosClassOf } from "../../machinery/kinds/pod/qos.ts";
import { timestamp } from "../../machinery/time.ts";
import { type ContainerKind, containersOf } from "../containers.ts";
import { conditionsOf } from "./conditions.ts";
import { containerStatusOf } from "./container-status.ts";
import { isComplete } from "./decide.ts";
import { type ContainerState, hasProcess, type PodState } from "./state.ts";

export type PodPhase = "Pending" | "Running" | "Succeeded" | "Failed";

function podPhase(pod: Pod, state: PodState): PodPhase {
  const all = Object.values(state.containers);
  const mains = all.filter(({ kind }) => kind === "main");
  if (all.some(hasProcess) && mains.some(({ attempt }) => attempt > 0)) return "Running";
  if (state.failed !== undefined) return all.some(hasProcess) ? "Pending" : "Failed";
  if (isComplete(pod, state)) return all.every(succeeded) ? "Succeeded" : "Failed";
  if (mains.some(({ attempt }) => attempt === 0)) return "Pending";
  if (state.deletion !== undefined) return mains.every(succeeded) ? "Succeeded" : "Failed";
  return "Running";
}

/** Sidecars don't count, since the kubelet ends them. Containers of `kubectl debug` don't count either. */
const succeeded = ({ kind, ended }: ContainerState): boolean =>
  kind === "sidecar" || kind === "ephemeral" || ended?.exitCode === 0;

/** `now` is the time of changed conditions. `hostIP` is the node's address. */
export function podStatus(pod: Pod, state: PodState, hostIP: string, now: number): PodStatus {
  const phase = podPhase(pod, state);
  const entries = containersOf(pod).map((entry) => ({
    kind: entry.kind,
    status: containerStatusOf(pod, entry, state, phase),
  }));
  const pick = (...kinds: ContainerKind[]) =>
    entries.filter(({ kind }) => kinds.includes(kind)).map(({ status }) => status);
  const init = pick("init", "sidecar");
  const ephemeral = pick("ephemeral");
  const kept = keptFields(pod.status);
  return {
    ...kept,
    ...(state.failed ?? {}),
    ...(pod.metadata?.generation !== undefined && { observedGeneration: pod.metadata.generation }),
    phase,
    conditions: conditionsOf(pod, state, phase, now),
    hostIP,
    hostIPs: [{ ip: hostIP }],
    ...(state.podIP && hasAttemptedStart(state) && { podIP: state.podIP, podIPs: [{ ip: state.podIP }] }),
    startTime: pod.status?.startTime ?? timestamp(state.startedAt),
    ...(init.length > 0 && { initContainerStatuses: init }),
    containerStatuses: pick("main"),
    ...(ephemeral.length > 0 && { ephemeralContainerStatuses: ephemeral }),
    qosClass: qosClassOf(pod.spec ?? {}),
  } as PodStatus;
}

/**
 * As on a real node, the status contains the pod's address only after the first container has started. So no program
 * can rely on others finding it as soon as it starts.
 */
const hasAttemptedStart = ({ containers }: PodState): boolean =>
  Object.values(containers).some(({ attempt, waiting, ended }) => attempt > 0 || waiting || ended);

/** Fields of the status that others write. The kubelet keeps them. */
function keptFields(status: PodStatus | undefined): PodStatus {
  const { nominatedNodeName } = status ?? {};
  return nominatedNodeName ? { nominatedNodeName } : {};
}
