/** Follows the default plan: runs its steps, leaves out those that it should, and makes up for a required one that failed. */
import type { Random } from "@coracle/sim";
import { isFailover } from "./coverage.ts";
import type { FaultName } from "./faults/faults.ts";
import type { FaultReport } from "./faults/types.ts";
import { defaultPlan, isNeedless, missingSteps, type PlanFacts, reordered, type Step, whySkipped } from "./plan.ts";
import type { SkippedFault } from "./report.ts";
import type { Round } from "./rounds.ts";

export interface PlanRun extends Omit<Round, "seed"> {
  readonly isFull?: boolean | undefined;
  readonly random: Random;
  /** `runStep` adds to these three. */
  readonly reports: readonly FaultReport[];
  readonly skipped: SkippedFault[];
  readonly impossible: ReadonlySet<FaultName>;
  now(): number;
  hasAnomaly(): Promise<boolean>;
  runStep(step: Step, index: number, count: number): Promise<void>;
}

/** Resolves with the required classes of failure that remain untested, or with `anomaly` if it has stopped at one. */
export async function followPlan(facts: PlanFacts, run: PlanRun): Promise<readonly string[] | "anomaly"> {
  const { earlier, endsAtMs, isFull, reports, skipped } = run;
  const usual = defaultPlan(facts, run.random);
  const plan = earlier ? reordered(usual, earlier, run.random) : usual;
  const [startedAt, doneBefore] = [run.now(), reports.length];
  for (const [n, step] of plan.entries()) {
    if (await run.hasAnomaly()) return "anomaly";
    const { fault } = step;
    if (isNeedless(step, reports) || skipped.some((each) => each.fault === fault)) continue;
    const leftMs = endsAtMs === undefined ? undefined : endsAtMs - performance.now();
    const [done, elapsedMs] = [reports.slice(doneBefore), run.now() - startedAt];
    const reason = whySkipped(step, { done, elapsedMs, leftMs, earlier, isFull });
    if (reason === undefined) await run.runStep(step, n, plan.length);
    else if (!reports.some((each) => each.fault === fault)) skipped.push({ fault, reason });
  }
  // The first round has passed, so it has tested them.
  if (earlier) return [];
  const missing = () => missingSteps(usual, { faults: reports }, run.impossible);
  // A service that never fails over would only keep the drill waiting again.
  const again = facts.replicas === 1 || reports.some(isFailover) ? missing() : [];
  for (const [n, step] of again.entries()) {
    if (await run.hasAnomaly()) return "anomaly";
    await run.runStep(step, plan.length + n, plan.length + again.length);
  }
  return missing().flatMap(({ requiredFor }) => requiredFor ?? []);
}
