/** Waits for the failover that a fault should cause. */
import { DrillError, isDrillError } from "./errors.ts";
import { isEmbeddedCluster } from "./faults/fault-objects.ts";
import { hasRestarted } from "./faults/signals.ts";
import type { FaultInput, Injection } from "./faults/types.ts";
import type { Members } from "./members.ts";
import type { HistoryRecorder } from "./recorder.ts";
import type { TermTracker } from "./terms.ts";
import { writesContinue } from "./verdict.ts";
import type { PendingReason } from "./wait.ts";

interface Waiting {
  readonly recorder: HistoryRecorder<unknown, unknown>;
  readonly terms: TermTracker;
  readonly members: Members;
  wait(missing: PendingReason, timeoutMs?: number): Promise<void>;
}

const NOT_CUT_OFF =
  "this cluster's network plug-in leaves open connections alone when a NetworkPolicy forbids them, so the leader was not cut off; use pause instead";

export const pendingWriteSince = (recorder: Waiting["recorder"], since: number): string | undefined =>
  recorder.firstWriteSentAfter(since) === undefined ? "a write to be acknowledged" : undefined;

/** Who has led each term after the one with that number. */
export function leadersAfter(terms: TermTracker, transitions: number): string[] {
  const term = terms.after(transitions);
  return term ? [term.holder, ...leadersAfter(terms, term.transitions)] : [];
}

/**
 * Waits for a write in the next term. A leader that restarts before the election timeout may go on without an election,
 * so a write after its restart counts too. Resolves with false if the default plan has kept the leader away for long
 * enough, and nobody took over. Rejects with `impossible` if writes go on although the leader should be cut off.
 */
export async function awaitFailover(
  { recorder, terms, members, wait }: Waiting,
  { context, pod, leader, plugin, failoverTimeoutMs }: FaultInput,
  { isCut, heal }: Injection,
  termBefore: number,
): Promise<boolean> {
  const startedAt = recorder.now();
  // The embedded cluster refuses a partition that it can't enforce.
  const isInDoubt = isCut && !(await isEmbeddedCluster(context));
  const limitMs = heal && failoverTimeoutMs;
  let restartedAt: number | undefined;
  const missing = (): string | undefined => {
    if (isInDoubt && writesContinue(recorder.writeTimes, startedAt, recorder.now()))
      throw new DrillError("impossible", NOT_CUT_OFF);
    if (hasRestarted({ pod, container: plugin.container }, members.pod(leader.name))) restartedAt ??= recorder.now();
    const since = terms.after(termBefore)?.atMs ?? restartedAt;
    return since === undefined
      ? `another member to lead in place of ${leader.name}`
      : pendingWriteSince(recorder, since);
  };
  try {
    await wait(missing, limitMs);
    return true;
  } catch (error) {
    if (limitMs === undefined || !isDrillError(error, "not-settled")) throw error;
    return false;
  }
}
