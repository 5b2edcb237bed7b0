/** Decides the kubelet's next actions for a pod from its spec, its state and the time. Pure. */
import type { Container, Pod } from "kubernetes-types/core/v1.js";
import { type ContainerKind, containersOf } from "../containers.ts";
import { isActive, probeKinds } from "./probes.ts";
import { type ContainerState, hasProcess, isInitialized, type PodState, type ProbeKind } from "./state.ts";

export type Action =
  | { readonly type: "prepare" }
  | { readonly type: "start"; readonly name: string }
  | { readonly type: "stop"; readonly name: string; readonly graceMs: number; readonly reason: StopReason }
  | { readonly type: "probe"; readonly name: string; readonly kind: ProbeKind }
  /** Show the back-off (CrashLoopBackOff, ImagePullBackOff) in the container's status. */
  | { readonly type: "showBackoff"; readonly name: string }
  | { readonly type: "fail"; readonly reason: string; readonly message: string }
  /** All processes have ended and the object is marked as deleted: free the pod's resources and remove the object. */
  | { readonly type: "remove" };

export type StopReason = "deleted" | "ended" | "liveness" | "startup" | "postStart";

export interface Decision {
  readonly actions: readonly Action[];
  /** When to decide again if nothing happens before that. */
  readonly wakeAt: number;
}

const NEVER = Number.POSITIVE_INFINITY;

export function decide(pod: Pod, state: PodState, now: number): Decision {
  const plan = new ActionPlan(now);
  if (isEnding(pod, state)) endPod(pod, state, plan);
  else advance(pod, state, plan);
  return { actions: plan.actions, wakeAt: plan.wakeAt };
}

/** Whether the pod's containers must end, and none will start again. */
export const isEnding = (pod: Pod, state: PodState): boolean =>
  state.deletion !== undefined || state.failed !== undefined || isComplete(pod, state);

/** Collects the actions that are due, and remembers when the next one will be. */
class ActionPlan {
  readonly actions: Action[] = [];
  readonly #now: number;
  wakeAt = NEVER;

  constructor(now: number) {
    this.#now = now;
  }

  do(action: Action): void {
    this.actions.push(action);
  }

  doAt(at: number, action: Action): void {
    if (at <= this.#now) this.actions.push(action);
    else this.wakeAt = Math.min(this.wakeAt, at);
  }
}

/** Whether nothing remains to run: all main containers have ended or an init container has failed, with no restart. */
export function isComplete(pod: Pod, state: PodState): boolean {
  const all = containersOf(pod).map(({ kind, container }) => ({ kind, current: state.containers[container.name] }));
  if (all.some(({ kind, current }) => kind === "init" && isFinished(pod, current) && current?.ended?.exitCode !== 0))
    return true;
  const mains = all.filter(({ kind }) => kind === "main");
  return mains.length > 0 && mains.every(({ current }) => isFinished(pod, current));
}

/** Whether the container has ended and will not be restarted. */
const isFinished = (pod: Pod, state: ContainerState | undefined): boolean =>
  state?.phase === "terminated" && !mayRestart(pod, state);

function mayRestart(pod: Pod, state: ContainerState): boolean {
  const exitCode = state.ended?.exitCode ?? 0;
  const succeeded = exitCode === 0;
  if (state.kind === "ephemeral") return false;
  if (state.kind === "sidecar") return true;
  if (state.kind === "init" && succeeded) return false;
  const containerPolicy = containersOf(pod).find(({ container }) => container.name === state.name)?.container as
    | ContainerRestartPolicy
    | undefined;
  if (containerPolicy?.restartPolicyRules?.some(({ exitCodes }) => isIn(exitCodes, exitCode))) return true;
  const policy = containerPolicy?.restartPolicy ?? pod.spec?.restartPolicy ?? "Always";
  return policy === "Always" || (policy === "OnFailure" && !succeeded) || (state.kind === "init" && policy !== "Never");
}

/**
 * A container's own restart policy, which replaces that of the pod. Each rule lists exit codes after which the
 * container restarts.
 */
interface ContainerRestartPolicy {
  readonly restartPolicy?: string;
  readonly restartPolicyRules?: readonly { readonly exitCodes?: ExitCodes }[];
}

interface ExitCodes {
  readonly operator: "In" | "NotIn";
  readonly values?: readonly number[];
}

const isIn = (codes: ExitCodes | undefined, exitCode: number): boolean =>
  codes !== undefined && (codes.values ?? []).includes(exitCode) === (codes.operator === "In");

/** Ends the main containers first, then the sidecars in reverse order, and then removes the object. */
function endPod(pod: Pod, state: PodState, plan: ActionPlan): void {
  const running = containersOf(pod)
    .map(({ container }) => state.containers[container.name])
    .filter((each): each is ContainerState => each !== undefined && isBusy(each));
  const mains = running.filter(({ kind }) => kind !== "sidecar");
  const next = mains.length > 0 ? mains : running.slice(-1);
  for (const { name } of next.filter(({ phase }) => phase === "running")) {
    const graceMs = graceOf(pod, state);
    plan.do({ type: "stop", name, graceMs, reason: state.deletion ? "deleted" : "ended" });
  }
  if (running.length === 0 && state.deletion !== undefined && state.sandbox !== "preparing") {
    plan.do({ type: "remove" });
  }
}

const isBusy = (state: ContainerState): boolean => hasProcess(state) || state.phase === "starting";

const graceOf = (pod: Pod, state: PodState): number =>
  state.deletion?.graceMs ?? (pod.spec?.terminationGracePeriodSeconds ?? 30) * 1000;

function advance(pod: Pod, state: PodState, plan: ActionPlan): void {
  const deadline = deadlineOf(pod, state);
  const message = "Pod was active on the node longer than the specified deadline";
  plan.doAt(deadline, { type: "fail", reason: "DeadlineExceeded", message });
  if (state.sandbox === "none") plan.doAt(state.prepareRetryAt ?? 0, { type: "prepare" });
  if (state.sandbox !== "ready") return;
  // Init containers and sidecars come first, and each holds up the later containers until it is initialized.
  let isBlocked = false;
  for (const { kind, container } of containersOf(pod)) {
    const current = state.containers[container.name];
    if (current === undefined || (isBlocked && kind !== "ephemeral")) continue;
    advanceContainer(pod, container, current, plan);
    isBlocked ||= !isInitialized(current) && isInitOrSidecar(kind) && !state.isPastInit;
  }
}

const isInitOrSidecar = (kind: ContainerKind): boolean => kind === "init" || kind === "sidecar";

const deadlineOf = (pod: Pod, state: PodState): number => {
  const seconds = pod.spec?.activeDeadlineSeconds;
  return seconds === undefined ? NEVER : state.startedAt + seconds * 1000;
};

function advanceContainer(pod: Pod, container: Container, state: ContainerState, plan: ActionPlan): void {
  if (state.phase === "running") advanceRunning(pod, container, state, plan);
  else if (state.phase === "waiting" || (state.phase === "terminated" && mayRestart(pod, state))) {
    if (state.showBackoffAt !== undefined) plan.doAt(state.showBackoffAt, { type: "showBackoff", name: state.name });
    plan.doAt(state.retryAt ?? 0, { type: "start", name: state.name });
  }
}

function advanceRunning(pod: Pod, container: Container, state: ContainerState, plan: ActionPlan): void {
  const { name } = container;
  if (state.killReason !== undefined) {
    const graceMs = graceOfContainer(pod, container, state.killReason);
    plan.do({ type: "stop", name, graceMs, reason: state.killReason });
    return;
  }
  for (const kind of probeKinds) {
    const probe = state.probes[kind];
    if (probe === undefined || probe.inFlight || !isActive(state, kind)) continue;
    plan.doAt(probe.nextAt, { type: "probe", name, kind });
  }
}

function graceOfContainer(pod: Pod, container: Container, cause: StopReason): number {
  const probe = cause === "liveness" ? container.livenessProbe : container.startupProbe;
  const probeGraceSeconds = cause === "postStart" ? undefined : probe?.terminationGracePeriodSeconds;
  return (probeGraceSeconds ?? pod.spec?.terminationGracePeriodSeconds ?? 30) * 1000;
}
