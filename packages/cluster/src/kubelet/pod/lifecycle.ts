/** The events in the life of a pod, and how each changes its state. Pure: one reducer for each type of event. */
import type { Pod } from "kubernetes-types/core/v1.js";
import { containerNamed } from "../containers.ts";
import type { KubeletTiming } from "../options.ts";
import { backoffAfterExit, nextBackoff, noBackoff } from "./backoff.ts";
import { afterProbe, initialProbes, isFatal } from "./probes.ts";
import {
  type ContainerState,
  type PodState,
  type ProbeKind,
  type ProbeState,
  probeOf,
  type Termination,
} from "./state.ts";

export type LifecycleEvent =
  | { readonly type: "preparing" }
  | { readonly type: "prepared"; readonly podIP: string }
  | { readonly type: "prepareFailed"; readonly message: string }
  | { readonly type: "starting"; readonly name: string }
  | { readonly type: "started"; readonly name: string; readonly containerID: string; readonly at?: number }
  | { readonly type: "startFailed"; readonly name: string; readonly reason: string; readonly message: string }
  | { readonly type: "hookFailed"; readonly name: string; readonly message: string }
  | {
      readonly type: "exited";
      readonly name: string;
      readonly exitCode: number;
      readonly reason?: string;
      readonly message?: string;
      /** Only set if the run ended before it was reported as started. */
      readonly containerID?: string;
    }
  | { readonly type: "stopping"; readonly name: string }
  | { readonly type: "probing"; readonly name: string; readonly kind: ProbeKind }
  | {
      readonly type: "probed";
      readonly name: string;
      readonly kind: ProbeKind;
      readonly ok: boolean;
      readonly output: string;
    }
  | { readonly type: "backoffShown"; readonly name: string }
  /** A ConfigMap, Secret or claim has changed, so a failed mount or start is retried at once. */
  | { readonly type: "sourceChanged" }
  | { readonly type: "deleted"; readonly graceMs: number }
  | { readonly type: "failed"; readonly reason: string; readonly message: string };

/** What the reducers need in addition to the state: the current pod object, the time, and the delays. */
export interface ReducerContext {
  readonly pod: Pod;
  readonly now: number;
  readonly timing: KubeletTiming;
}

type Reducer<F> = (state: PodState, event: F, context: ReducerContext) => PodState;

const reducers: { readonly [T in LifecycleEvent["type"]]: Reducer<Extract<LifecycleEvent, { type: T }>> } = {
  preparing: (state) => ({ ...state, sandbox: "preparing", prepareRetryAt: undefined }),
  prepared: (state, { podIP }) => ({ ...state, sandbox: "ready", podIP, prepareBackoff: undefined }),
  prepareFailed: (state, _, { now, timing }) => {
    const prepareBackoff = nextBackoff(state.prepareBackoff ?? noBackoff, {
      ...timing,
      backoffBaseMs: FIRST_MOUNT_RETRY_MS,
      backoffMaxMs: MAX_MOUNT_RETRY_MS,
    });
    return { ...state, sandbox: "none", prepareBackoff, prepareRetryAt: now + prepareBackoff.delayMs };
  },
  starting: (state, { name }) => ({
    ...changeContainer(state, name, () => ({ phase: "starting", retryAt: undefined, showBackoffAt: undefined })),
    isPastInit: state.isPastInit || state.containers[name]?.kind === "main",
  }),
  started: (state, { name, containerID, at }, { pod, now }) =>
    changeContainer(state, name, (before) => ({
      phase: "running",
      waiting: undefined,
      attempt: before.attempt + 1,
      containerID,
      startedAt: at ?? now,
      last: before.ended ?? before.last,
      ended: undefined,
      startBackoff: undefined,
      killReason: undefined,
      probes: initialProbes(containerNamed(pod, name), now),
    })),
  startFailed: (state, { name, reason, message }, { now, timing }) =>
    changeContainer(state, name, (before) => {
      const startBackoff = nextBackoff(before.startBackoff ?? noBackoff, timing);
      return {
        phase: before.ended ? "terminated" : "waiting",
        waiting: { reason, message },
        startBackoff,
        retryAt: now + startBackoff.delayMs,
        showBackoffAt: reason === "ErrImagePull" ? now + showBackoffDelayMs(startBackoff.delayMs, timing) : undefined,
      };
    }),
  hookFailed: (state, { name }) => changeContainer(state, name, () => ({ killReason: "postStart" })),
  exited: (state, { name, exitCode, reason, message, containerID }, { now, timing }) =>
    changeContainer(state, name, (running) => {
      const before: ContainerState = containerID === undefined ? running : endedBeforeStart(running, containerID, now);
      const restartBackoff = backoffAfterExit(before.restartBackoff, now - (before.startedAt ?? now), timing);
      return {
        ...before,
        phase: "terminated",
        ended: terminationOf(before, exitCode, reason, message, now),
        restartBackoff,
        retryAt: now + restartBackoff.delayMs,
        showBackoffAt:
          restartBackoff.delayMs > 0 ? now + showBackoffDelayMs(restartBackoff.delayMs, timing) : undefined,
        killReason: undefined,
        probes: {},
      };
    }),
  stopping: (state, { name }) => changeContainer(state, name, () => ({ phase: "stopping" })),
  probing: (state, { name, kind }) => changeProbe(state, name, kind, (probe) => ({ ...probe, inFlight: true })),
  probed: (state, { name, kind, ok }, { pod, now }) => {
    const probe = probeOf(containerNamed(pod, name), kind);
    if (probe === undefined) return state;
    const after = changeProbe(state, name, kind, (before) => afterProbe(kind, probe, before, ok, now));
    const probeState = after.containers[name]?.probes[kind];
    if (ok || probeState === undefined || kind === "readiness" || !isFatal(kind, probe, probeState)) return after;
    return changeContainer(after, name, () => ({ killReason: kind }));
  },
  backoffShown: (state, { name }, { pod }) =>
    changeContainer(state, name, (before) => ({ waiting: backoffWaitingState(before, pod), showBackoffAt: undefined })),
  sourceChanged: (state) => ({
    ...state,
    prepareRetryAt: undefined,
    containers: mapValues(state.containers, (each) => (waitsForSource(each) ? { ...each, retryAt: 0 } : each)),
  }),
  deleted: (state, { graceMs }, { now }) => ({
    ...state,
    deletion: {
      at: state.deletion?.at ?? now,
      graceMs: Math.min(graceMs, state.deletion?.graceMs ?? graceMs),
    },
  }),
  failed: (state, { reason, message }) => ({ ...state, failed: state.failed ?? { reason, message } }),
};

const FIRST_MOUNT_RETRY_MS = 500;
const MAX_MOUNT_RETRY_MS = 10_000;

const waitsForSource = ({ waiting }: ContainerState): boolean => waiting?.reason === "CreateContainerConfigError";

const mapValues = <T>(record: Readonly<Record<string, T>>, change: (value: T) => T): Record<string, T> =>
  Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value)]));

/** Returns the state after `event`. */
export function reduce(state: PodState, event: LifecycleEvent, context: ReducerContext): PodState {
  const reducer = reducers[event.type] as Reducer<LifecycleEvent>;
  return reducer(state, event, context);
}

function changeContainer(
  state: PodState,
  name: string,
  patch: (before: ContainerState) => Partial<{ -readonly [K in keyof ContainerState]: ContainerState[K] | undefined }>,
): PodState {
  const before = state.containers[name];
  if (before === undefined) return state;
  const after = { ...before, ...patch(before) } as ContainerState;
  return { ...state, containers: { ...state.containers, [name]: after } };
}

const changeProbe = (state: PodState, name: string, kind: ProbeKind, patch: (before: ProbeState) => ProbeState) =>
  changeContainer(state, name, ({ probes }) => {
    const before = probes[kind];
    return before === undefined ? {} : { probes: { ...probes, [kind]: patch(before) } };
  });

const showBackoffDelayMs = (delayMs: number, { showBackoffAfterMs }: KubeletTiming) =>
  Math.min(showBackoffAfterMs, delayMs / 10);

/** A run that ended before its program started. It counts like any other run. */
const endedBeforeStart = (before: ContainerState, containerID: string, now: number): ContainerState => {
  const { ended = before.last, ...rest } = before;
  return { ...rest, attempt: before.attempt + 1, containerID, startedAt: now, ...(ended && { last: ended }) };
};

const terminationOf = (
  before: ContainerState,
  exitCode: number,
  reason: string | undefined,
  message: string | undefined,
  now: number,
): Termination => ({
  exitCode,
  reason: reason ?? (exitCode === 0 ? "Completed" : "Error"),
  ...(message && { message }),
  startedAt: before.startedAt ?? now,
  finishedAt: now,
  containerID: before.containerID ?? "",
});

/** The reason and message with which Kubernetes shows a container that waits for its next attempt. */
function backoffWaitingState(state: ContainerState, pod: Pod): { reason: string; message: string } {
  if (state.waiting?.reason === "ErrImagePull") {
    const image = containerNamed(pod, state.name).image ?? "";
    const message = `Back-off pulling image "${image}": ErrImagePull: ${state.waiting.message ?? ""}`;
    return { reason: "ImagePullBackOff", message };
  }
  const { name = "", namespace = "", uid = "" } = pod.metadata ?? {};
  const delay = formatDelay(state.restartBackoff?.delayMs ?? 0);
  const message = `back-off ${delay} restarting failed container=${state.name} pod=${name}_${namespace}(${uid})`;
  return { reason: "CrashLoopBackOff", message };
}

/** Formats a duration as Go does: `10s`, `2m40s`, `5m0s`. */
function formatDelay(ms: number): string {
  const seconds = ms / 1000;
  return seconds < 60 ? `${seconds}s` : `${Math.floor(seconds / 60)}m${seconds % 60}s`;
}
