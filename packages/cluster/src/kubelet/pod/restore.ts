/** Restores a pod's state after a restart of the cluster, from its records and its surviving processes. Pure. */
import type { Pod } from "kubernetes-types/core/v1.js";
import { containerStatusNamed, containersOf } from "../containers.ts";
import type { BackoffTiming } from "./backoff.ts";
import { backoffAfterExit } from "./backoff.ts";
import { isComplete } from "./decide.ts";
import { initialProbes } from "./probes.ts";
import type { PodRecord, RunRecord } from "./run-record.ts";
import { type ContainerState, initialState, type PodState, type Termination } from "./state.ts";

export interface FoundRun {
  readonly record: RunRecord;
  /** Undefined if the process is still running. */
  readonly ended: { readonly exitCode: number; readonly at: number; readonly reason?: string } | undefined;
}

/**
 * Containers that are still running continue. If none is running, the pod's sandbox is lost, as after a reboot of a
 * node. Init containers then run again, and main containers start after them and count this as a restart.
 */
export function restoreState(
  pod: Pod,
  saved: PodRecord,
  runs: readonly FoundRun[],
  timing: BackoffTiming,
  now: number,
): PodState {
  const fresh = initialState(pod, saved.startedAt);
  const containers = { ...fresh.containers };
  for (const { container } of containersOf(pod)) {
    const run = runs.find(({ record }) => record.container === container.name);
    const before = containers[container.name];
    if (run === undefined || before === undefined) continue;
    containers[container.name] = {
      ...before,
      ...restoredRun(run, timing, now),
      ...lastTerminationOf(pod, container.name),
    };
    if (run.ended === undefined) {
      containers[container.name] = {
        ...(containers[container.name] as ContainerState),
        probes: initialProbes(container, now),
      };
    }
  }
  const isPastInit = Object.values(containers).some(({ kind, phase }) => kind === "main" && phase === "running");
  const state: PodState = { ...fresh, podIP: saved.podIP, containers, isPastInit };
  const { phase, reason = "", message = "" } = pod.status ?? {};
  if (phase === "Failed") return { ...state, failed: { reason, message } };
  const isAlive = runs.some(({ ended }) => ended === undefined);
  return isAlive || isComplete(pod, state) ? state : withInitContainersReset(state);
}

const restoredRun = ({ record, ended }: FoundRun, timing: BackoffTiming, now: number): Partial<ContainerState> => {
  const { containerID, attempt, startedAt } = record;
  if (ended === undefined) return { phase: "running", attempt, containerID, startedAt };
  const restartBackoff = backoffAfterExit(undefined, ended.at - startedAt, timing);
  return {
    phase: "terminated",
    attempt,
    containerID,
    startedAt,
    restartBackoff,
    retryAt: now,
    ended: terminationOf(record, ended),
  };
};

const terminationOf = (
  { containerID, startedAt }: RunRecord,
  { exitCode, at, reason }: NonNullable<FoundRun["ended"]>,
): Termination => ({
  exitCode,
  reason: reason ?? (exitCode === 0 ? "Completed" : "Error"),
  startedAt,
  finishedAt: at,
  containerID,
});

function lastTerminationOf(pod: Pod, name: string): Pick<ContainerState, "last"> {
  const last = containerStatusNamed(pod, name)?.lastState?.terminated;
  if (!last) return {};
  const { exitCode, reason = "", message, startedAt = "", finishedAt = "", containerID = "" } = last;
  const times = { startedAt: Date.parse(startedAt), finishedAt: Date.parse(finishedAt) };
  return { last: { exitCode, reason, ...(message && { message }), ...times, containerID } };
}

const withInitContainersReset = (state: PodState): PodState => ({
  ...state,
  containers: Object.fromEntries(
    Object.entries(state.containers).map(([name, each]) => [
      name,
      each.kind === "main" || each.kind === "ephemeral"
        ? each
        : ({ ...each, phase: "waiting", ended: undefined, last: each.ended ?? each.last } as ContainerState),
    ]),
  ),
});
