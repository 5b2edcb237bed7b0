/** The readiness and liveness checks: whether this member can serve requests, and whether a restart would help. */
import { statfs } from "node:fs/promises";
import type { HealthCheck } from "@coracle/pod";
import type { Raft } from "@coracle/raft";

interface ProbedMember {
  readonly raft: Pick<Raft, "status">;
  whyClosed?(): string | undefined;
  /** A standby serves nobody for months, and its rollouts must go on. */
  isStandby?(): boolean;
}

export interface ReadinessOptions {
  readonly member: () => ProbedMember | undefined;
  /** Why there is no member yet. */
  readonly waitsFor: () => string;
  /** How many committed entries a ready member may lack. */
  readonly maxLagEntries: number;
  /** Whether this pod is one of those that vote. */
  readonly isVoter: () => boolean;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

/**
 * How long a learner waits for its promotion, which takes less than a second. While MAX_VOTERS is being raised, the
 * leader may still have the lower number. It gets the new one only if the rolling restart goes on.
 */
const PROMOTION_MS = 60_000;

/**
 * Ready if the member takes part, knows a leader, and has almost everything that is committed. Members that are to vote
 * must do so. Otherwise a rolling restart of pods that lose their disks would go on while the last one is not a voter yet,
 * until there is no majority left.
 */
export function readiness({ member, waitsFor, maxLagEntries, isVoter, now }: ReadinessOptions): HealthCheck {
  let learnerSince: number | undefined;
  return () => {
    const raft = member()?.raft;
    if (!raft) return waitsFor();
    const { id, role, leader, committed, commitIndex, appliedIndex, isRecovering } = raft.status();
    if (role === "removed") return "the cluster has removed this member";
    if (leader === undefined) return "no leader is known";
    if (isRecovering) return "it has not caught up with the leader since its start";
    const self = committed.members.find((each) => each.id === id);
    learnerSince = self?.isLearner === true ? (learnerSince ?? now()) : undefined;
    const hasPromotionTimedOut = learnerSince !== undefined && now() - learnerSince >= PROMOTION_MS;
    if (isVoter() && self?.isLearner !== false && !hasPromotionTimedOut)
      return "the leader has not promoted this member to a voter yet";
    const lag = commitIndex - appliedIndex;
    if (lag > maxLagEntries) return `${lag} committed entries are not applied yet`;
    return member()?.isStandby?.() ? undefined : member()?.whyClosed?.();
  };
}

/** Live if the event loop runs, which the answer itself proves, and if the data folder still exists. */
export const liveness =
  (dataDir: string): HealthCheck =>
  async () => {
    await statfs(dataDir);
    return undefined;
  };
