/**
 * Decides which faults a drill injects if it is given none, and when it leaves one out. Pure.
 *
 * The order matters. The drill stops at the first anomaly, so faults that show one cause clearly come before those that
 * mix several. A slow service runs out of time, so those that find the most come early.
 */
import type { Random } from "@coracle/sim";
import { isFailover } from "./coverage.ts";
import { type FaultName, faults } from "./faults/faults.ts";
import type { FaultReport } from "./faults/types.ts";
import { percentile } from "./percentile.ts";
import { RUN_ANYWAY } from "./report.ts";

export interface PlanFacts {
  readonly isEmbedded: boolean;
  /** How many members have the leader's data, including the leader. */
  readonly replicas: number;
  /** What a member's data outlives: its pod, as a PVC does; its process, as an emptyDir does; or nothing. */
  readonly dataOutlives: "pod" | "process" | "nothing";
  /** Set if the leader keeps its writes only in memory, whatever volumes it has. */
  readonly isInMemory?: boolean;
  /** Whether the kubelet may wait for a minute or more before it starts a killed container again. */
  readonly hasLongBackoff: boolean;
  readonly isCounter: boolean;
  readonly allowsWipe: boolean;
  /** Whether the plug-in can bring snapshots about. */
  readonly hasSnapshots: boolean;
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
/** What a slow fault may add: members that have just started often wait until the leader's Lease has run out. */
const SLOW_FAULT_MS = 20_000;

export function defaultPlan(facts: PlanFacts, random: Random): Step[] {
  const { isEmbedded, replicas, dataOutlives, whyNoCopy } = facts;
  // Replicas are no protection: a leader that is back at once, and empty, may make them drop their data too.
  const inMemory = whyInMemory(facts);
  const kill: Step[] = isEmbedded && facts.hasLongBackoff ? [] : [{ fault: "kill", refusal: inMemory }];
  // An emptyDir may be mere scratch space, of a service that relies on its replicas' memory.
  const noClaim = dataOutlives === "pod" ? inMemory : "the pods have no PVC, so it might erase their data";
  const risky = (fault: FaultName, rest: Partial<Step> = {}): Step => ({
    fault,
    refusal: noClaim ?? whyNoCopy,
    ...rest,
  });
  // Writes behind a torn record are lost only at the next start, which must come before the log is compacted.
  const outages: Step[] = isEmbedded ? [risky("power-loss"), risky("reboot")] : [];
  if (replicas === 1) return [...kill, ...outages, ...outages];
  if (!isEmbedded) {
    const deletion: Step = { fault: "delete", insteadOf: ["partition", "pause"], refusal: noClaim };
    return [{ fault: "partition" }, { fault: "pause" }, deletion, ...kill];
  }
  const needsFailover = true;
  const ofThree = (step: Step): Step[] => (replicas > 2 ? [step] : []);
  const stall: Step = { fault: "pause-followers" };
  const cutLink = ofThree({ fault: "cut-link", needsFailover });
  const lagging = ofThree({ fault: "lagging-follower", needsFailover });
  const wipe: Step[] = facts.allowsWipe ? [{ fault: "wipe", refusal: inMemory ?? whyNoCopy, needsFailover }] : [];
  return [
    // Every increment without an answer can hide one that was applied twice, and a failover leaves many.
    ...(facts.isCounter ? [stall] : []),
    { fault: "partition" },
    { fault: "pause-partition" },
    { fault: "pause", insteadOf: ["pause-partition"] },
    ...cutLink,
    ...kill,
    ...ofThree(risky("power-loss-failover", { needsFailover })),
    risky("power-loss", { insteadOf: ["power-loss-failover"] }),
    ...(facts.hasSnapshots ? ofThree(risky("snapshot")) : []),
    risky("reboot", { insteadOf: ["snapshot"] }),
    ...shuffled<Step>([{ fault: "clock-partition", needsFailover }, ...lagging, ...wipe], random),
    ...ofThree(risky("election-crash", { needsFailover })),
    ...shuffled<Step>([risky("power-loss"), ...cutLink, ...lagging, stall, { fault: "clock-back" }], random),
    // By now even a service without ballast may have snapshots. This makes every member load its own.
    risky("reboot"),
  ];
}

function whyInMemory({ dataOutlives, isInMemory }: PlanFacts): string | undefined {
  if (dataOutlives === "nothing") return "the pods have no volume, so it would erase their data";
  return isInMemory ? "the leader keeps its writes only in memory, so it would erase them" : undefined;
}

/**
 * Another order for a later round. `partition` stays ahead to show a failover, and `kill` to come before the restarts that
 * make the kubelet back off.
 */
export function reordered(plan: readonly Step[], random: Random): Step[] {
  const staysAhead = ({ fault }: Step): boolean => fault === "partition" || fault === "kill";
  const others = plan.filter((step) => !staysAhead(step));
  return [...plan.filter(staysAhead), ...shuffled(others, random)];
}

/** Whether the step adds nothing to the faults so far. */
export const isNeedless = ({ insteadOf = [] }: Step, done: readonly FaultReport[]): boolean =>
  done.some(({ fault }) => insteadOf.includes(fault));

/**
 * Why a step is skipped after the faults so far; undefined if it runs. `leftMs` is what remains of a drill with a
 * duration, which has no other limit.
 */
export function whySkipped(
  step: Step,
  done: readonly FaultReport[],
  elapsedMs: number,
  leftMs?: number,
): string | undefined {
  const advice = `${RUN_ANYWAY} ${step.fault}`;
  if (step.refusal !== undefined) return `${step.refusal}. ${advice}`;
  if (step.needsFailover && !done.some(isFailover)) return "no other member has taken over under simpler faults";
  if (leftMs !== undefined) return leftMs <= 0 && done.length > 0 ? `the time was up. ${advice}` : undefined;
  const times = done.map(({ recoveredMs }) => recoveredMs);
  const expectedMs = percentile(times, 0.5) + (faults[step.fault].isSlow ? SLOW_FAULT_MS : 0);
  return elapsedMs + expectedMs > BUDGET_MS ? `the drill would take more than two minutes. ${advice}` : undefined;
}

/** How long the leader stays away if nobody takes over. A service may rightly refuse to promote a member that lags. */
export function failoverTimeoutMs(done: readonly FaultReport[], next: FaultName): number {
  const times = done.filter(isFailover).map(({ firstWriteMs = 0 }) => 2 * firstWriteMs);
  if (times.length === 0 || faults[next].isSlow) return FIRST_FAILOVER_TIMEOUT_MS;
  return Math.min(FIRST_FAILOVER_TIMEOUT_MS, Math.max(MIN_FAILOVER_TIMEOUT_MS, ...times));
}

export function shuffled<T>(list: readonly T[], random: Random): T[] {
  return list
    .map((item) => ({ item, at: random.next() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}
