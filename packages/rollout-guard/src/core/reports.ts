/**
 * Each guard reports in an annotation of the StatefulSet where its probes differ from the kubelets. All guards decide by
 * all reports. So two that see different things still decide alike, and a new one learns what its predecessor knew.
 *
 * Only its author withdraws a report. That of a dead guard expires, so the guards' clocks must agree within some
 * seconds. The price is that a guard which is cut off holds a healthy store's rollout. A leader among the guards would
 * not help: one that is cut off from the members still reaches the API, and would keep its Lease.
 *
 * @format all systems: A StatefulSet's annotation `coracle.dev/guard-probes`
 * What the rollout guards have seen: a JSON list of `guard`, `atMs`, and the uids of `failing` and `passing` pods.
 * @since 0.4.0: the annotation. A guard of 0.3.0 ignores it, and may resume a rollout that a newer guard, running
 * alongside, has paused.
 */
import { isPodReady, mainContainerName } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";

export const REPORTS_ANNOTATION = "coracle.dev/guard-probes";

/** Outlasts the 50 s in which Kubernetes notices a dead node. */
const EXPIRY_MS = 70_000;
const RENEW_MS = 15_000;
/** A few of the kubelet's probes. If it still disagrees then, it knows something else. */
const HEAD_START_MS = 30_000;

/** Any refusal, also by a mesh's proxy, shows that the node lives. Silence does not. */
export type ProbeAnswer = "pass" | "refusal" | "silence";

export interface ProbeResult {
  readonly isSilent: boolean;
  readonly isPassing: boolean;
  readonly hasEverPassed: boolean;
  readonly sinceMs: number;
}

export function nextResult(last: ProbeResult | undefined, answer: ProbeAnswer, nowMs: number): ProbeResult {
  const [isPassing, isSilent] = [answer === "pass", answer === "silence"];
  const sinceMs = isPassing === last?.isPassing ? last.sinceMs : nowMs;
  return { isPassing, isSilent, hasEverPassed: isPassing || (last?.hasEverPassed ?? false), sinceMs };
}

export interface Observer {
  readonly name: string;
  /** By the pod's uid. */
  readonly probes: ReadonlyMap<string, ProbeResult>;
}

export interface Report {
  readonly guard: string;
  readonly atMs: number;
  /** The uids of ready pods that fail this guard's probe. */
  readonly failing: readonly string[];
  /** The uids of unready pods that have just begun to pass it. */
  readonly passing: readonly string[];
}

export interface View {
  /** All of the installation. */
  readonly pods: readonly Pod[];
  /** The guard that decides. Others know only what the guards have reported. */
  readonly observer?: Observer;
  readonly nowMs: number;
}

/** The reports that the StatefulSet should have: the others' until they expire, and the observer's own. */
export function currentReports(set: StatefulSet, pods: readonly Pod[], view: View): Report[] {
  const { observer, nowMs } = view;
  const stored = storedReports(set).filter(({ atMs }) => Math.abs(nowMs - atMs) < EXPIRY_MS);
  if (!observer) return stored;
  const last = stored.find(({ guard }) => guard === observer.name);
  const own = reportOf(observer, pods, last, view);
  const isUnchanged = last && `${last.failing}/${last.passing}` === `${own.failing}/${own.passing}`;
  if (isUnchanged && nowMs - last.atMs < RENEW_MS) return stored;
  const others = stored.filter((report) => report !== last);
  return own.failing.length + own.passing.length > 0 ? [...others, own] : others;
}

function reportOf({ name, probes }: Observer, pods: readonly Pod[], last: Report | undefined, view: View): Report {
  const { nowMs } = view;
  const hasReachedPeerOf = (pod: Pod): boolean =>
    view.pods.some(
      (peer) => probes.get(uidOf(peer))?.hasEverPassed && mainContainerName(peer) === mainContainerName(pod),
    );
  const hasReachedAny = [...probes.values()].some(({ hasEverPassed }) => hasEverPassed);
  const isFailing = (pod: Pod): boolean => {
    const { isPassing, isSilent, hasEverPassed, sinceMs = nowMs } = probes.get(uidOf(pod)) ?? {};
    if (hasEverPassed) return !isPassing;
    // A NetworkPolicy would keep the guard from the peers too.
    if (isSilent && hasReachedPeerOf(pod)) return true;
    // A mesh or a NetworkPolicy may stand between, for good. So the doubt ends once a dead node would have been noticed.
    const shouldAnswer = hasReachedAny || (last?.failing.includes(uidOf(pod)) ?? false);
    return shouldAnswer && nowMs - Math.max(sinceMs, readinessChangedAtMs(pod) || 0) < EXPIRY_MS;
  };
  const isReturning = (pod: Pod): boolean => {
    const { isPassing = false, sinceMs = nowMs } = probes.get(uidOf(pod)) ?? {};
    return isPassing && nowMs - sinceMs < HEAD_START_MS && areSidecarsReady(pod);
  };
  const staying = pods.filter(({ metadata }) => !metadata?.deletionTimestamp);
  const failing = staying.filter((pod) => isPodReady(pod) && isFailing(pod));
  const passing = staying.filter((pod) => !isPodReady(pod) && isReturning(pod));
  return { guard: name, atMs: nowMs, failing: failing.map(uidOf).sort(), passing: passing.map(uidOf).sort() };
}

const uidOf = ({ metadata }: Pod): string => metadata?.uid ?? "";

const areSidecarsReady = (pod: Pod): boolean =>
  (pod.status?.containerStatuses ?? []).every(({ name, ready }) => ready || name === mainContainerName(pod));

export function readinessChangedAtMs({ metadata, status }: Pod): number {
  const changedAt = status?.conditions?.find(({ type }) => type === "Ready")?.lastTransitionTime;
  return Date.parse(changedAt ?? metadata?.creationTimestamp ?? "");
}

/** Leaves out what is malformed, which the next write then removes. */
export function storedReports({ metadata }: StatefulSet): Report[] {
  const isReport = ({ guard, atMs, failing, passing }: Report): boolean =>
    typeof guard === "string" &&
    /^[\w.-]+$/.test(guard) &&
    Number.isFinite(atMs) &&
    [failing, passing].every(Array.isArray);
  try {
    return (JSON.parse(metadata?.annotations?.[REPORTS_ANNOTATION] ?? "[]") as Report[]).filter(isReport);
  } catch {
    return [];
  }
}

/** The merge patch that stores them. Undefined if the StatefulSet has them already. */
export function reportsPatch({ metadata }: StatefulSet, reports: readonly Report[]): object | undefined {
  const text = reports.length > 0 ? JSON.stringify(reports) : null;
  if (text === (metadata?.annotations?.[REPORTS_ANNOTATION] ?? null)) return undefined;
  return { metadata: { annotations: { [REPORTS_ANNOTATION]: text } } };
}
