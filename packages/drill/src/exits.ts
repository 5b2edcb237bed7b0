/** Finds the exits of containers in their pods' status, and decides which of them a fault has caused. Pure. */
import { constants } from "node:os";
import type { Pod } from "kubernetes-types/core/v1.js";

/** An exit that a service makes on purpose. All that is given must match. */
export interface AllowedExit {
  readonly container?: string;
  readonly code?: number;
  /** Text in one of the last lines of the container's log. */
  readonly log?: string;
}

/** An exit that no fault has caused. */
export interface ContainerExit {
  readonly pod: string;
  readonly container: string;
  /** When the drill saw it. */
  readonly atMs: number;
  readonly code: number;
  /** Such as `SIGABRT`, if the code is 128 plus a signal's number. */
  readonly signal?: string | undefined;
  /** The kubelet's, such as `OOMKilled`. */
  readonly reason?: string | undefined;
  /** Set if the kubelet has stopped it, because a liveness or startup probe failed. */
  readonly hasFailedProbe?: boolean;
  /** The last fault that began before it. */
  readonly faultBefore?: { readonly fault: string; readonly sinceMs: number } | undefined;
  /** The last lines of its log; empty if that could not be read. */
  readonly log: readonly string[];
  /** Whether `allowExits` names it. Otherwise it is an anomaly. */
  readonly isAllowed: boolean;
}

/** The end of one run of a container. */
export interface Termination extends Pick<ContainerExit, "pod" | "container" | "code" | "signal" | "reason"> {
  /** The same in each status that shows it. */
  readonly id: string;
  readonly containerId: string | undefined;
  readonly startedAt: string | undefined;
  /** Whether the container waits for its next run, or has begun it. */
  readonly isPrevious: boolean;
  readonly isPodDeleted: boolean;
}

/** When a fault was at work, and who led before it. */
export interface FaultWindow {
  readonly fault: string;
  /** For a step of a scenario: the store's fault that causes the same exits. Default: `fault`. */
  readonly actsAs?: string;
  readonly fromMs: number;
  /** When the drill had undone it. */
  healedAtMs?: number;
  /** When the service had recovered. Infinity until then. */
  toMs: number;
  readonly leader: string;
  /** The run of the leader's server when the fault began. */
  readonly leaderContainerId: string | undefined;
}

export const openWindow = (fault: string, fromMs: number, leader: Pod, container: string): FaultWindow => ({
  fault,
  fromMs,
  toMs: Infinity,
  leader: leader.metadata?.name ?? "",
  leaderContainerId: leader.status?.containerStatuses?.find(({ name }) => name === container)?.containerID,
});

const SIGNAL_BASE = 128;
const KILLED = 137;
/** How programs end when they are told to. Many answer SIGTERM with 1, as a shell's `set -e` does. */
const STOPPED = [0, 1, KILLED, 143];
/** The kubelet did not see the end, as after a reboot of its node. */
const UNSEEN = ["Unknown", "ContainerStatusUnknown"];
/** A pod's status may lag behind what the members say. */
const STATUS_LAG_MS = 5000;

const KILLS_LEADER = ["kill", "power-loss-one"];
const KILLS_ANY = [
  "reboot",
  "power-loss",
  "power-loss-failover",
  "election-crash",
  "snapshot",
  "reshard",
  "old-volume",
];
/** To stop is a right answer to a disk that is full or damaged. */
const BREAKS_LEADERS_DISK = ["bit-flip", "lost-tail", "disk-full"];

const signalNamed = (number: number): string | undefined =>
  Object.entries(constants.signals).find(([, each]) => each === number)?.[0];

/** Leaves out init containers that have done their work. */
export function terminationsOf({ metadata = {}, spec, status }: Pod): Termination[] {
  const runsOnce = (name: string) => spec?.initContainers?.some((each) => each.name === name && !each.restartPolicy);
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].flatMap(
    ({ name, state, lastState }) =>
      [lastState?.terminated, state?.terminated].flatMap((end) => {
        if (!end || (end.exitCode === 0 && runsOnce(name))) return [];
        return {
          id: [metadata.uid, name, end.containerID || `${end.startedAt}/${end.finishedAt}`].join("/"),
          pod: metadata.name ?? "",
          container: name,
          containerId: end.containerID,
          startedAt: end.startedAt,
          code: end.exitCode,
          signal: signalNamed(end.signal || end.exitCode - SIGNAL_BASE),
          reason: end.reason,
          isPrevious: end !== state?.terminated,
          isPodDeleted: metadata.deletionTimestamp !== undefined,
        };
      }),
  );
}

const openAt = (windows: readonly FaultWindow[], atMs: number): FaultWindow[] =>
  windows.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs + STATUS_LAG_MS);

/** Whether a fault has killed the container, or has deleted its pod. A crash on the way down or up is not the fault's. */
export function isCausedByFault(end: Termination, atMs: number, windows: readonly FaultWindow[]): boolean {
  if (end.reason === "OOMKilled") return false;
  const isKilled = end.code === KILLED || UNSEEN.includes(end.reason ?? "");
  if (end.isPodDeleted && (isKilled || STOPPED.includes(end.code))) return true;
  return openAt(windows, atMs).some(({ leader, leaderContainerId, ...window }) => {
    const fault = window.actsAs ?? window.fault;
    if (KILLS_ANY.includes(fault)) return isKilled;
    if (end.pod !== leader) return false;
    // A script that has started the server ends with a code of its own.
    const isTarget = end.containerId !== undefined && end.containerId === leaderContainerId;
    return BREAKS_LEADERS_DISK.includes(fault) || (KILLS_LEADER.includes(fault) && (isKilled || isTarget));
  });
}

/** A member that is frozen or cut off may fail its probes, and the kubelet then stops it. */
export const mayFailProbes = (end: Termination, atMs: number, windows: readonly FaultWindow[]): boolean =>
  STOPPED.includes(end.code) && openAt(windows, atMs).some(({ fault }) => !KILLS_LEADER.includes(fault));

export const isAllowed = (
  exit: Pick<ContainerExit, "container" | "code" | "log">,
  rules: readonly AllowedExit[] = [],
) =>
  rules.some(
    ({ container = exit.container, code = exit.code, log }) =>
      container === exit.container &&
      code === exit.code &&
      (log === undefined || exit.log.some((line) => line.includes(log))),
  );

export function exitSentence(exit: ContainerExit): string {
  const { pod, container, code, signal, reason, faultBefore, atMs } = exit;
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
  const details = [signal, reason === "OOMKilled" && reason, exit.hasFailedProbe && "after a failed probe"].filter(
    Boolean,
  );
  const how = `exit code ${code}${details.length > 0 ? ` (${details.join(", ")})` : ""}`;
  const when = faultBefore ? `${seconds(faultBefore.sinceMs)} after ${faultBefore.fault} began` : "before any fault";
  return `The container ${container} of ${pod} ended by itself with ${how} at ${seconds(atMs)}, ${when}.`;
}
