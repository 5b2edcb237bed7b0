/** Computes a pod's conditions, such as Ready, with the reasons and messages of Kubernetes. Pure. */
import type { Pod, PodCondition } from "kubernetes-types/core/v1.js";
import { timestamp } from "../../machinery/time.ts";
import { containersOf } from "../containers.ts";
import { type ContainerState, isInitialized, isReady, type PodState } from "./state.ts";

interface ConditionValue {
  readonly isTrue: boolean;
  readonly reason?: string;
  readonly message?: string;
}

const kubeletConditions = [
  "PodReadyToStartContainers",
  "Initialized",
  "Ready",
  "ContainersReady",
  "PodScheduled",
] as const;

/** The kubelet's own conditions, followed by unchanged ones from others (readiness gates, DisruptionTarget). */
export function conditionsOf(pod: Pod, state: PodState, phase: string, now: number): PodCondition[] {
  const before = pod.status?.conditions ?? [];
  const containersReady = containersReadyCondition(pod, state, phase);
  const values: Record<(typeof kubeletConditions)[number], ConditionValue> = {
    PodReadyToStartContainers: { isTrue: state.sandbox === "ready" && !isTerminal(phase) },
    Initialized: initializedCondition(pod, state, phase),
    Ready: readyCondition(pod, containersReady),
    ContainersReady: containersReady,
    PodScheduled: { isTrue: true },
  };
  const own = kubeletConditions.map((type) =>
    conditionOf(
      type,
      values[type],
      before.find((each) => each.type === type),
      pod,
      now,
    ),
  );
  return [...own, ...before.filter(({ type }) => !(kubeletConditions as readonly string[]).includes(type))];
}

function conditionOf(
  type: string,
  { isTrue, reason, message }: ConditionValue,
  previous: PodCondition | undefined,
  pod: Pod,
  now: number,
): PodCondition {
  const status = isTrue ? "True" : "False";
  const unchanged = previous?.status === status ? previous.lastTransitionTime : undefined;
  return {
    type,
    status,
    ...(pod.metadata?.generation !== undefined && { observedGeneration: pod.metadata.generation }),
    lastProbeTime: null as unknown as string,
    lastTransitionTime: unchanged ?? timestamp(now),
    ...(reason && { reason }),
    ...(message && { message }),
  } as PodCondition;
}

const isTerminal = (phase: string): boolean => phase === "Succeeded" || phase === "Failed";

function initializedCondition(pod: Pod, state: PodState, phase: string): ConditionValue {
  if (phase === "Succeeded") return { isTrue: true, reason: "PodCompleted" };
  const unfinished = namesWhere(
    pod,
    state,
    (each) =>
      (each.kind === "init" || each.kind === "sidecar") && !isInitialized(each) && !hasStartedMainContainers(state),
  );
  if (unfinished.length === 0) return { isTrue: true };
  const message = `containers with incomplete status: [${unfinished.join(" ")}]`;
  return { isTrue: false, reason: "ContainersNotInitialized", message };
}

const hasStartedMainContainers = (state: PodState): boolean =>
  Object.values(state.containers).some(({ kind, attempt }) => kind === "main" && attempt > 0);

function containersReadyCondition(pod: Pod, state: PodState, phase: string): ConditionValue {
  if (phase === "Succeeded") return { isTrue: false, reason: "PodCompleted" };
  if (phase === "Failed") return { isTrue: false, reason: "PodFailed" };
  const unready = namesWhere(pod, state, (each) => countsForReady(each) && !isReadyNow(state, each));
  if (unready.length === 0) return { isTrue: true };
  return {
    isTrue: false,
    reason: "ContainersNotReady",
    message: `containers with unready status: [${unready.join(" ")}]`,
  };
}

const countsForReady = ({ kind }: ContainerState): boolean => kind === "main" || kind === "sidecar";

/** A pod that is being deleted is unready at once, whatever its probes report. */
export const isReadyNow = (state: PodState, container: ContainerState): boolean =>
  isReady(container) && (container.kind === "init" || state.deletion === undefined);

function readyCondition(pod: Pod, containers: ConditionValue): ConditionValue {
  if (!containers.isTrue) return containers;
  const gates = (pod.spec?.readinessGates ?? []).map(({ conditionType }) => conditionType);
  const missing = gates.filter(
    (gate) => !pod.status?.conditions?.some(({ type, status }) => type === gate && status === "True"),
  );
  if (missing.length === 0) return { isTrue: true };
  const message = missing
    .map((gate) => `corresponding condition of pod readiness gate "${gate}" does not exist.`)
    .join(", ");
  return { isTrue: false, reason: "ReadinessGatesNotReady", message };
}

const namesWhere = (pod: Pod, state: PodState, test: (container: ContainerState) => boolean): string[] =>
  containersOf(pod)
    .map(({ container }) => state.containers[container.name])
    .filter((each): each is ContainerState => each !== undefined && test(each))
    .map(({ name }) => name);
