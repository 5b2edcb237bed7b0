/** Decides when a container's startup, liveness and readiness probes run, and what their results mean. Pure. */
import type { Container, Probe } from "kubernetes-types/core/v1.js";
import { type ContainerState, hasStarted, type ProbeKind, type ProbeState, probeOf } from "./state.ts";

export const probeKinds = ["startup", "liveness", "readiness"] as const satisfies readonly ProbeKind[];

const FIRST_QUICK_RETRY_MS = 50;

const periodMs = (probe: Probe) => (probe.periodSeconds ?? 10) * 1000;

/** The initial probes of a container that has just started. */
export function initialProbes(container: Container, now: number): ContainerState["probes"] {
  const kinds = probeKinds.filter((kind) => probeOf(container, kind) !== undefined);
  return Object.fromEntries(kinds.map((kind) => [kind, initialProbe(kind, probeOf(container, kind) as Probe, now)]));
}

const initialProbe = (kind: ProbeKind, probe: Probe, now: number): ProbeState => ({
  nextAt: now + (probe.initialDelaySeconds ?? 0) * 1000,
  inFlight: false,
  passed: kind === "liveness",
  successes: 0,
  failures: 0,
  quickRetries: 0,
});

/** Whether a probe should run now: the startup probe until it passes, the others only after that. */
export const isActive = (state: ContainerState, kind: ProbeKind): boolean =>
  state.phase === "running" &&
  state.killReason === undefined &&
  (kind === "startup" ? state.probes.startup?.passed === false : hasStarted(state));

/**
 * Updates a probe's state with a result. During their first period, startup and readiness probes are repeated quickly
 * (after 50 ms, then with doubled delays), and failures don't count. Otherwise a program that is ready after 200 ms
 * would have to wait ten seconds. After that, the period and thresholds of Kubernetes apply.
 */
export function afterProbe(
  kind: ProbeKind,
  probe: Probe,
  state: ProbeState,
  succeeded: boolean,
  now: number,
): ProbeState {
  if (!succeeded && shouldRetryQuickly(kind, probe, state)) return scheduleQuickRetry(probe, state, now);
  const successes = succeeded ? state.successes + 1 : 0;
  const failures = succeeded ? 0 : state.failures + 1;
  const passed = succeeded
    ? state.passed || successes >= (probe.successThreshold ?? 1)
    : state.passed && failures < (probe.failureThreshold ?? 3);
  return {
    nextAt: now + periodMs(probe),
    inFlight: false,
    passed,
    successes,
    failures,
    // No quick retries once a result has counted.
    quickRetries: Number.POSITIVE_INFINITY,
  };
}

const shouldRetryQuickly = (kind: ProbeKind, probe: Probe, { quickRetries, passed }: ProbeState): boolean =>
  kind !== "liveness" && !passed && quickRetryDelayMs(quickRetries) < periodMs(probe);

const quickRetryDelayMs = (quickRetries: number) => FIRST_QUICK_RETRY_MS * 2 ** quickRetries;

const scheduleQuickRetry = (probe: Probe, state: ProbeState, now: number): ProbeState => ({
  ...state,
  inFlight: false,
  quickRetries: state.quickRetries + 1,
  nextAt: now + Math.min(quickRetryDelayMs(state.quickRetries), periodMs(probe)),
});

/** Whether the container must be ended because of the last result. */
export const isFatal = (kind: ProbeKind, probe: Probe, state: ProbeState): boolean =>
  kind !== "readiness" && state.failures >= (probe.failureThreshold ?? 3);
