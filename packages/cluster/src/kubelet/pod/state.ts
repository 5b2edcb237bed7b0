/**
 * What the kubelet knows about one pod in addition to its spec. This is a plain value. Events change it
 * (`lifecycle.ts`); decisions (`decide.ts`) and the pod's status (`status.ts`) are derived from it. None of these reads a
 * clock, a process or a file.
 *
 * Invariants:
 * 1. A container in phase `running` or `stopping` has a process; in any other phase it has none.
 * 2. `attempt` counts the starts that created a process; `restartCount` is `attempt - 1`.
 * 3. `retryAt` is set exactly while a failed start or an ended container waits for its next attempt.
 */
import type { Container, Pod } from "kubernetes-types/core/v1.js";
import { type ContainerKind, containersOf } from "../containers.ts";
import type { Backoff } from "./backoff.ts";

export type ProbeKind = "startup" | "liveness" | "readiness";
export type ContainerPhase = "waiting" | "starting" | "running" | "stopping" | "terminated";

export interface Termination {
  readonly exitCode: number;
  readonly signal?: number;
  readonly reason: string;
  readonly message?: string;
  readonly startedAt: number;
  readonly finishedAt: number;
  readonly containerID: string;
}

/** Times are in milliseconds since the epoch. */
export interface ProbeState {
  readonly nextAt: number;
  readonly inFlight: boolean;
  /** Whether the probe counts as successful by its thresholds. Liveness starts as true, the others as false. */
  readonly passed: boolean;
  readonly successes: number;
  readonly failures: number;
  /** The number of quick attempts during the first period. Their failures don't count. */
  readonly quickRetries: number;
}

export interface ContainerState {
  readonly name: string;
  readonly kind: ContainerKind;
  readonly phase: ContainerPhase;
  readonly attempt: number;
  readonly waiting?: { readonly reason: string; readonly message?: string };
  readonly containerID?: string;
  readonly startedAt?: number;
  /** How the latest run ended, until the next one starts. It then moves to `last`. */
  readonly ended?: Termination;
  readonly last?: Termination;
  /** Undefined until the container first ends. */
  readonly restartBackoff?: Backoff;
  /** The back-off of failed starts, such as a failed image pull. */
  readonly startBackoff?: Backoff;
  readonly retryAt?: number;
  /** When the status will show the back-off. Undefined once it does. */
  readonly showBackoffAt?: number;
  readonly probes: Readonly<Partial<Record<ProbeKind, ProbeState>>>;
  /** Why the container must be ended although the pod continues. */
  readonly killReason?: "liveness" | "startup" | "postStart";
}

export interface PodState {
  readonly startedAt: number;
  readonly sandbox: "none" | "preparing" | "ready";
  readonly prepareRetryAt?: number;
  readonly prepareBackoff?: Backoff;
  readonly podIP?: string;
  readonly containers: Readonly<Record<string, ContainerState>>;
  /**
   * Whether a main container was started in this sandbox. From then on, a sidecar that is not running no longer delays
   * the others. `attempt` can't tell, because it also counts the runs in lost sandboxes.
   */
  readonly isPastInit: boolean;
  /** Set when the object has a deletionTimestamp or is gone. */
  readonly deletion?: { readonly at: number; readonly graceMs: number };
  /** Set if the kubelet ended the pod, for example with DeadlineExceeded. */
  readonly failed?: { readonly reason: string; readonly message: string };
}

export const probeOf = (container: Container, kind: ProbeKind) => container[`${kind}Probe`];

export const initialState = (pod: Pod, now: number): PodState => ({
  startedAt: now,
  sandbox: "none",
  isPastInit: false,
  containers: Object.fromEntries(
    containersOf(pod).map(({ kind, container: { name } }) => [
      name,
      { name, kind, phase: "waiting", attempt: 0, probes: {} } satisfies ContainerState,
    ]),
  ),
});

/** Adds the containers that were added to the pod since. */
export function withNewContainers(state: PodState, pod: Pod): PodState {
  if (containersOf(pod).every(({ container }) => state.containers[container.name])) return state;
  return { ...state, containers: { ...initialState(pod, state.startedAt).containers, ...state.containers } };
}

export const hasProcess = ({ phase }: ContainerState): boolean => phase === "running" || phase === "stopping";

/** Whether the container is running and its startup probe, if there is one, has passed. */
export const hasStarted = (state: ContainerState): boolean =>
  hasProcess(state) && state.probes.startup?.passed !== false;

export const isReady = (state: ContainerState): boolean =>
  state.kind === "init"
    ? state.phase === "terminated" && state.ended?.exitCode === 0
    : state.phase === "running" && hasStarted(state) && state.probes.readiness?.passed !== false;

/** Whether the next container can start after this init container or sidecar. */
export const isInitialized = (state: ContainerState): boolean =>
  state.kind === "init" ? state.phase === "terminated" && state.ended?.exitCode === 0 : hasStarted(state);

/** Whether both states result in the same pod status. Most probes only change the time of the next one. */
export function haveSameStatus(a: PodState, b: PodState): boolean {
  const names = Object.keys(b.containers);
  return (
    isSameExcept("containers", a, b) &&
    names.length === Object.keys(a.containers).length &&
    names.every((name) => {
      const [before, after] = [a.containers[name], b.containers[name]];
      if (before === undefined || after === undefined) return false;
      return before === after || (isSameExcept("probes", before, after) && passedOf(before) === passedOf(after));
    })
  );
}

const passedOf = ({ probes }: ContainerState): string =>
  `${probes.startup?.passed} ${probes.liveness?.passed} ${probes.readiness?.passed}`;

/** Compares the fields of two values by identity, which works because states share everything that did not change. */
function isSameExcept<T extends object>(excepted: keyof T, a: T, b: T): boolean {
  const keys = new Set([...Object.keys(a), ...Object.keys(b)]) as Set<string & keyof T>;
  return [...keys].every((key) => key === excepted || a[key] === b[key]);
}
