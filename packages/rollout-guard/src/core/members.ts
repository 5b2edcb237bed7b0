/** Turns StatefulSets and pods into what the guard decides by. Pure. */
import { isManualRollout, isPodReady, mainContainerStatus, nameOf } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { currentReports, type Report, readinessChangedAtMs, type View } from "./reports.ts";

export type Health =
  /** Only the kubelet can say so. A guard's probe can only object. */
  | "healthy"
  /** The kubelet's last word is "ready", but a guard's probe fails: the pod, its node or that guard is in trouble. */
  | "suspect"
  /** Its server runs. It may still count for a quorum. */
  | "unready"
  /** Its server does not run, or the pod has no node. */
  | "stopped"
  /** The pod is terminating, or its successor has yet to be created. */
  | "restarting"
  /** The pod has outlasted its grace period, as on a dead node. */
  | "lost";

export interface Member {
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly health: Health;
  /** What the kubelet says, which lags behind `health`. */
  readonly isReady: boolean;
  /** The guards whose probe fails although it is ready. */
  readonly suspectedBy: readonly string[];
  /** A guard expects that the kubelet will soon find it ready. */
  readonly isReturning: boolean;
  readonly passesOwnProbe: boolean;
  /** Its server has crashed, or can't be started. */
  readonly hasFailed: boolean;
  readonly wasNeverReady: boolean;
  /** Whether it has another template than its StatefulSet. */
  readonly isOutdated: boolean;
  readonly createdAtMs: number;
  /** Since when the kubelet finds it unready; infinite while it is ready. */
  readonly downSinceMs: number;
}

export interface MemberSet {
  readonly name: string;
  readonly object: StatefulSet;
  /** One for each wanted ordinal, ascending. */
  readonly members: readonly Member[];
  /** Pods that were scaled away, and still exist. */
  readonly surplus: readonly Member[];
  readonly reports: readonly Report[];
}

export interface Observation extends View {
  readonly sets: readonly StatefulSet[];
}

export const isHealthy = ({ health }: Member): boolean => health === "healthy";

export const namesOf = (members: readonly { readonly name: string }[]): string =>
  members.map(({ name }) => name).join(", ");

/** Until the controller has seen a change, the status names the former template. */
export const isStatusCurrent = ({ object }: MemberSet): boolean =>
  object.status?.observedGeneration === object.metadata?.generation;

/** The pods that a guarded rollout has yet to replace. */
export const outdatedIn = (sets: readonly MemberSet[]) =>
  sets
    .filter((set) => !isManualRollout(set.object.spec))
    .flatMap((set) => set.members.filter(({ isOutdated }) => isOutdated).map((pod) => ({ set, pod })));

/** Whether the name is PREFIX-NUMBER, as for a StatefulSet's pods and claims. */
export const isNumbered = (prefix: string, name: string): boolean =>
  name.startsWith(prefix) && /^-\d+$/.test(name.slice(prefix.length));

export function memberSetOf(object: StatefulSet, observation: Observation): MemberSet {
  const name = nameOf(object);
  const { replicas = 1, ordinals } = object.spec ?? {};
  const wanted = Array.from({ length: replicas }, (_, index) => `${name}-${(ordinals?.start ?? 0) + index}`);
  const pods = observation.pods.filter((pod) => isNumbered(name, nameOf(pod)));
  const reports = currentReports(object, pods, observation);
  const present = pods.map((pod) => memberOf(object, pod, reports, observation));
  return {
    name,
    object,
    reports,
    members: wanted.map((pod) => present.find((member) => member.name === pod) ?? missing(pod, observation.nowMs)),
    surplus: present.filter((member) => !wanted.includes(member.name)),
  };
}

const missing = (name: string, nowMs: number): Member => ({
  name,
  uid: "",
  resourceVersion: "",
  health: "restarting",
  isReady: false,
  suspectedBy: [],
  isReturning: false,
  passesOwnProbe: false,
  hasFailed: false,
  wasNeverReady: true,
  isOutdated: false,
  createdAtMs: nowMs,
  downSinceMs: nowMs,
});

function memberOf(set: StatefulSet, pod: Pod, reports: readonly Report[], { observer, nowMs }: Observation): Member {
  const { uid = "", resourceVersion = "", labels, creationTimestamp = "" } = pod.metadata ?? {};
  const downSinceMs = isPodReady(pod) ? Number.POSITIVE_INFINITY : readinessChangedAtMs(pod);
  const suspectedBy = reports
    .filter(({ failing }) => failing.includes(uid))
    .map(({ guard }) => guard)
    .sort();
  const health = healthOf(pod, suspectedBy.length > 0, nowMs);
  const { restartCount = 0, state } = mainContainerStatus(pod) ?? {};
  return {
    name: nameOf(pod),
    uid,
    resourceVersion,
    health,
    isReady: isPodReady(pod),
    suspectedBy,
    // A dead guard's report may be of an earlier return.
    isReturning:
      ["unready", "stopped"].includes(health) &&
      reports.some(({ passing, atMs }) => passing.includes(uid) && atMs >= downSinceMs),
    passesOwnProbe: observer?.probes.get(uid)?.isPassing ?? false,
    hasFailed: restartCount > 0 || /Err|BackOff|Invalid/.test(state?.waiting?.reason ?? ""),
    wasNeverReady: downSinceMs <= Date.parse(pod.status?.startTime ?? creationTimestamp),
    isOutdated: labels?.["controller-revision-hash"] !== set.status?.updateRevision,
    createdAtMs: Date.parse(creationTimestamp),
    downSinceMs,
  };
}

function healthOf(pod: Pod, isSuspected: boolean, nowMs: number): Health {
  const { deletionTimestamp, deletionGracePeriodSeconds } = pod.metadata ?? {};
  // That timestamp is the end of the grace period, which the kubelet shortens to 0 just before the pod is gone.
  if (deletionTimestamp)
    return deletionGracePeriodSeconds && nowMs > Date.parse(deletionTimestamp) ? "lost" : "restarting";
  if (isPodReady(pod)) return isSuspected ? "suspect" : "healthy";
  return mainContainerStatus(pod)?.state?.running ? "unready" : "stopped";
}
