/**
 * The driver of the chains' restores. It keeps one rule: members never start while their volumes may have different
 * chains. They then stay stopped, until a later restore has finished.
 */
import { nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { BackupContext } from "../module.ts";
import { removeLeftOverPods } from "./temporary-pod.ts";
import { isInRestore, resumeWorkload, stopWorkload, type Workload } from "./workloads.ts";

export interface StoppedRestore {
  readonly workloads: readonly Workload[];
  /** The label `app` of the restore's temporary pods. */
  readonly app: string;
  /** Asked after a failure: may this restore, or an earlier one, have replaced some volumes and not others? */
  mayDiffer(): boolean;
  /** The error to reject with. `staysStopped` is the answer of `mayDiffer`. */
  explain(cause: unknown, staysStopped: boolean): unknown;
  /** Whether a workload that an earlier restore has stopped stays so after any failure. */
  readonly keepsStopped?: boolean;
  /** After a failure, puts back what the members need before they start again. */
  undo?(): Promise<void>;
}

/** Stops the workloads, and runs `replace`. If that succeeds, the caller starts them with `resumeWorkload`. */
export async function whileStopped<T>(
  context: BackupContext,
  restore: StoppedRestore,
  replace: () => Promise<T>,
): Promise<T> {
  const { workloads, app } = restore;
  // Those of other workloads may belong to a restore of another member that is under way.
  const isLeftOver = (pod: Pod): boolean =>
    pod.metadata?.labels?.app === app && workloads.some(({ object }) => nameOf(pod).startsWith(`${nameOf(object)}-`));
  try {
    // All are awaited, so that no workload is stopped after it was resumed.
    const stops = await Promise.allSettled(workloads.map((workload) => stopWorkload(context, workload)));
    for (const stop of stops) if (stop.status === "rejected") throw stop.reason;
    await removeLeftOverPods(context, isLeftOver);
    const result = await replace();
    await context.onReplaced?.();
    return result;
  } catch (cause) {
    if (restore.mayDiffer()) throw restore.explain(cause, true);
    await restore.undo?.();
    const resumed = workloads.filter((workload) => !(restore.keepsStopped && isInRestore(workload)));
    await Promise.all(resumed.map((workload) => resumeWorkload(context, workload)));
    throw restore.explain(cause, false);
  }
}
