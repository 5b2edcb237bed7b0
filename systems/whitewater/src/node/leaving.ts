/**
 * Delays a pod's shutdown: until it has been removed from Raft if it is scaled down, and until the other members are
 * back if no readiness probe paces a rolling restart.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "@coracle/pod";
import type { Raft } from "@coracle/raft";
import type { DesiredReplicas } from "../membership/desired-replicas.ts";

/** Timeout for the removal. If it expires, the leader removes the member after the pod is gone. */
const REMOVAL_TIMEOUT_MS = 15_000;
const POLL_MS = 50;

/**
 * Resolves once the leader has removed this member. The member still votes until then, so that the majority is not at
 * risk. Resolves at once if the pod is not scaled away, or if that is unknown. Only the Kubernetes API can tell, and a
 * pod that merely restarts must not leave.
 */
export async function leaveIfScaledDown(
  raft: Pick<Raft, "status">,
  /** Counted from the StatefulSet's first ordinal; negative for a pod below it. */
  ordinal: () => number | undefined,
  desiredReplicas: DesiredReplicas,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const replicas = ordinal() === undefined ? undefined : await desiredReplicas.refresh();
  const ownOrdinal = ordinal();
  if (
    ownOrdinal === undefined ||
    replicas === undefined ||
    replicas === 0 ||
    (ownOrdinal >= 0 && ownOrdinal < replicas)
  )
    return;
  logger.info("scaled away: waits to be removed", { wanted: replicas });
  const deadline = performance.now() + REMOVAL_TIMEOUT_MS;
  const isMember = (): boolean => {
    const { id, members, role } = raft.status();
    return role !== "removed" && members.some((each) => each.id === id);
  };
  while (isMember() && performance.now() < deadline && !signal.aborted) await delay(POLL_MS);
}

/** Leaves enough of the default grace period to stop cleanly. */
const WAIT_FOR_MEMBERS_MS = 18_000;
/** Without a leader for this long, the others are stopping too. */
const LEADERLESS_MS = 3000;

export interface WaitOptions {
  /** Undefined if no leader answers. */
  readonly isClusterComplete: () => Promise<boolean | undefined>;
  readonly nowMs: () => number;
  readonly pause: () => Promise<void>;
}

/**
 * Resolves once the pods that were replaced before this one are members again, or when the time is over.
 *
 * Without a readiness probe, a rolling restart stops the next pod as soon as the last one runs. If pods have no claims
 * either, all disks would be gone before any new pod has the data, and the new pods would form an empty cluster.
 */
export async function waitForOthers(
  { isClusterComplete, nowMs, pause }: WaitOptions,
  logger: Logger,
  signal: AbortSignal,
) {
  const startMs = nowMs();
  for (let leaderSeenMs = startMs; !signal.aborted && nowMs() - startMs < WAIT_FOR_MEMBERS_MS; await pause()) {
    const isComplete = await isClusterComplete();
    if (isComplete === true) return;
    if (isComplete === false) leaderSeenMs = nowMs();
    else if (nowMs() - leaderSeenMs >= LEADERLESS_MS) return;
  }
  logger.warn("stops although another member is missing; give the pods a readiness probe, so that restarts wait");
}
