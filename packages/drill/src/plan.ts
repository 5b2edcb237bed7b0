/**
 * Decides which faults a drill injects if it is given none, and when it leaves one out. Pure.
 *
 * The order matters. The drill stops at the first anomaly, so faults that show one cause clearly come before those that
 * mix several. A slow service runs out of time, so those that find the most come early.
 */
import type { Random } from "@coracle/sim";
import { isFailover } from "./coverage.ts";
import type { FaultName } from "./faults/faults.ts";
import type { FaultReport } from "./faults/types.ts";
import { RUN_ANYWAY } from "./report.ts";

export interface PlanFacts {
  readonly isEmbedded: boolean;
  /** How many members have the leader's data, including the leader. */
  readonly replicas: number;
  /** What a member's data outlives: its pod, as a PVC does; its process, as an emptyDir does; or nothing. */
  readonly dataOutlives: "pod" | "process" | "nothing";
  /** Whether the kubelet may wait for a minute or more before it starts a killed container again. */
  readonly hasLongBackoff: boolean;
  readonly isCounter: boolean;
  readonly allowsWipe: boolean;
  /** Why no copy of the volumes is kept, if one is needed and there is none. */
  readonly whyNoCopy?: string | undefined;
}

export interface Step {
  readonly fault: FaultName;
  /** Why it must not run here. */
  readonly refusal?: string | undefined;
  /** It stands in for these faults, and runs only if none of them has. */
  readonly insteadOf?: readonly FaultName[];
  /** It waits for a failover, which is in vain if the simpler faults have caused none. */
  readonly needsFailover?: true;
}

/** The last fault should end by then, which leaves time to read back and check within two minutes. */
const BUDGET_MS = 105_000;
/** More than Patroni's TTL and Sentinel's down-after-milliseconds, which are both 30 s by default. */
const FIRST_FAILOVER_TIMEOUT_MS = 45_000;
const MIN_FAILOVER_TIMEOUT_MS = 8000;

export function defaultPlan(facts: PlanFacts, random: Random): Step[] {
  const { isEmbedded, replicas, dataOutlives, whyNoCopy } = facts;
  const inMemory = dataOutlives === "nothing" ? "the pods have no volume, so it would erase their data" : undefined;
  const kill: Step[] =
    isEmbedded && facts.hasLongBackoff ? [] : [{ fault: "kill", refusal: replicas === 1 ? inMemory : undefined }];
  // An emptyDir may be mere scratch space, of a service that relies on its replicas' memory.
  const noClaim = dataOutlives === "pod" ? undefined : "the pods have no PVC, so it might erase their data";
  // Writes behind a torn record are lost only at the next start, which must come before the log is compacted.
  const reboot: Step = { fault: "reboot", refusal: noClaim ?? whyNoCopy };
  const outages: Step[] = isEmbedded ? [{ ...reboot, fault: "power-loss" }, reboot] : [];
  if (replicas === 1) return [...kill, ...outages, ...outages];
  if (!isEmbedded) {
    const deletion: Step = { fault: "delete", insteadOf: ["partition", "pause"], refusal: noClaim };
    return [{ fault: "partition" }, { fault: "pause" }, deletion, ...kill];
  }
  const lagging: Step[] = replicas > 2 ? [{ fault: "lagging-follower", needsFailover: true }] : [];
  const stall: Step = { fault: "pause-followers" };
  return [
    // Every increment without an answer can hide one that was applied twice, and a failover leaves many.
    ...(facts.isCounter ? [stall] : []),
    { fault: "partition" },
    { fault: "pause" },
    ...kill,
    ...shuffled<Step[]>([outages, lagging, [{ fault: "clock-partition", needsFailover: true }]], random).flat(),
    ...(facts.allowsWipe ? [{ fault: "wipe", refusal: whyNoCopy, needsFailover: true } as const] : []),
    ...shuffled<Step>([...lagging, stall, { fault: "clock-back" }], random),
    // By now there are snapshots. This makes every member load its own.
    reboot,
  ];
}

/** Whether the step adds nothing to the faults so far. */
export const isNeedless = ({ insteadOf = [] }: Step, done: readonly FaultReport[]): boolean =>
  done.some(({ fault }) => insteadOf.includes(fault));

/** Why a step is skipped after the faults so far; undefined if it runs. */
export function whySkipped(step: Step, done: readonly FaultReport[], elapsedMs: number): string | undefined {
  const advice = `${RUN_ANYWAY} ${step.fault}`;
  if (step.refusal !== undefined) return `${step.refusal}. ${advice}`;
  if (step.needsFailover && !done.some(isFailover)) return "no other member has taken over under simpler faults";
  const longestMs = Math.max(0, ...done.map(({ recoveredMs }) => recoveredMs));
  return elapsedMs + longestMs > BUDGET_MS ? `the drill would take more than two minutes. ${advice}` : undefined;
}

/** How long the leader stays away if nobody takes over. A service may rightly refuse to promote a member that lags. */
export function failoverTimeoutMs(done: readonly FaultReport[]): number {
  const times = done.filter(isFailover).map(({ firstWriteMs = 0 }) => 2 * firstWriteMs);
  if (times.length === 0) return FIRST_FAILOVER_TIMEOUT_MS;
  return Math.min(FIRST_FAILOVER_TIMEOUT_MS, Math.max(MIN_FAILOVER_TIMEOUT_MS, ...times));
}

export function shuffled<T>(list: readonly T[], random: Random): T[] {
  return list
    .map((item) => ({ item, at: random.next() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}
