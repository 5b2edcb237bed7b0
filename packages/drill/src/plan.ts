/**
 * Decides which faults a drill injects if it is given none, and when it leaves one out. Pure.
 *
 * The required faults come first, and run however long they take: a partition, a pause, a crash and a power loss. So a
 * pass means the same on every machine. The others run while there is time, and those that add the least come last.
 */
import type { Random } from "@coracle/sim";
import { type EarlierRounds, hasTested, isFailover, type RequiredClass } from "./coverage.ts";
import { type FaultName, faults } from "./faults/faults.ts";
import type { FaultReport } from "./faults/types.ts";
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
  readonly hasSwitchover: boolean;
  /** Whether members check their own data, and so can repair it. */
  readonly checksData: boolean;
  /** Whether the drill has a duration, and so time for faults that find less. */
  readonly isLong: boolean;
  /** Why no copy of the volumes is kept, if one is needed and there is none. */
  readonly whyNoCopy?: string | undefined;
  /** Whether the service may lose power without that copy. Its disks are then neither deleted nor damaged. */
  readonly isCrashSafe?: boolean | undefined;
}

export interface Step {
  readonly fault: FaultName;
  /** It runs however late it is, and there is no pass unless this class of failure was tested. */
  readonly requiredFor?: RequiredClass;
  /** Why it must not run here. */
  readonly refusal?: string | undefined;
  /** It stands in for these faults, and runs only if none of them has. */
  readonly insteadOf?: readonly FaultName[];
  /** It waits for a failover, which is in vain if the simpler faults have caused none. */
  readonly needsFailover?: true;
  /** It stays in force for this long, if `--hold` is shorter. */
  readonly holdMs?: number;
}

/** The last fault should end by then, which leaves time to read back and check within two minutes. */
const BUDGET_MS = 107_000;
/** More than Patroni's TTL and Sentinel's down-after-milliseconds, which are both 30 s by default. */
const FIRST_FAILOVER_TIMEOUT_MS = 45_000;
const MIN_FAILOVER_TIMEOUT_MS = 8000;
/** Long enough to prove that a lock does not end while a clock is behind. */
const LONG_CLOCK_FAULT_MS = 20_000;
/** How long a fault takes, as a multiple of a failover in which no member starts. The others count as 1. */
const COSTS: Readonly<Partial<Record<FaultName, number>>> = {
  switchover: 0.5,
  kill: 2,
  delete: 2,
  wipe: 2,
  "power-loss-one": 2,
  "bit-flip": 3,
  "lost-tail": 3,
  "slow-members": 3,
  reboot: 3,
  "power-loss": 3,
  "election-crash": 4,
  "old-volume": 4,
  snapshot: 5,
  "power-loss-failover": 5,
};

const costOf = ({ fault }: { readonly fault: FaultName }): number => COSTS[fault] ?? 1;

const PARTITION = { requiredFor: "network partitions" } as const;
const PAUSE = { requiredFor: "process pauses" } as const;
const CRASH = { requiredFor: "crashes" } as const;
const POWER_LOSS = { requiredFor: "loss of unsynced writes" } as const;

export function defaultPlan(facts: PlanFacts, random: Random): Step[] {
  const { isEmbedded, replicas, dataOutlives, whyNoCopy } = facts;
  // Replicas are no protection: a leader that is back at once, and empty, may make them drop their data too.
  const inMemory = whyInMemory(facts);
  const kill: Step = { fault: "kill", refusal: inMemory, ...CRASH };
  // An emptyDir may be mere scratch space, of a service that relies on its replicas' memory.
  const noClaim = dataOutlives === "pod" ? inMemory : "the pods have no PVC, so it might erase their data";
  const risky = (fault: FaultName, rest: Partial<Step> = {}): Step => ({
    fault,
    refusal: noClaim ?? (facts.isCrashSafe ? undefined : whyNoCopy),
    ...rest,
  });
  // Writes behind a torn record are lost only at the next start, which must come before the log is compacted.
  const outages: Step[] = isEmbedded ? [risky("power-loss", POWER_LOSS), risky("reboot", CRASH)] : [];
  if (replicas === 1) return [kill, ...outages, ...outages];
  if (!isEmbedded) {
    const deletion: Step = { fault: "delete", insteadOf: ["partition", "pause"], refusal: noClaim };
    return [{ fault: "partition", ...PARTITION }, { fault: "pause", ...PAUSE }, deletion, kill];
  }
  const needsFailover = true;
  const ofThree = (step: Step): Step[] => (replicas > 2 ? [step] : []);
  const stall: Step = { fault: "pause-followers" };
  const cutLink = ofThree({ fault: "cut-link", needsFailover });
  const lagging = ofThree({ fault: "lagging-follower", needsFailover });
  const switchover: Step[] = facts.hasSwitchover ? [{ fault: "switchover" }] : [];
  const wipe: Step[] = facts.allowsWipe ? [{ fault: "wipe", refusal: inMemory ?? whyNoCopy, needsFailover }] : [];
  const damage = facts.allowsWipe && facts.checksData ? (["old-volume", "bit-flip", "lost-tail"] as const) : [];
  const clockBack: Step = { fault: "clock-back", ...(facts.isLong && { holdMs: LONG_CLOCK_FAULT_MS }) };
  const rare: Step[] = [
    ...(["api-away", "clock-forward", "slow-members"] as const).map((fault) => ({ fault })),
    ...(["delete", "power-loss-one", "disk-full"] as const).map((fault) => risky(fault)),
    ...damage.map((fault) => ({ fault, refusal: noClaim ?? whyNoCopy })),
  ];
  return [
    // Every increment without an answer can hide one that was applied twice, and a failover leaves many.
    ...(facts.isCounter ? [stall] : []),
    // Among five, a leader that is alone can't show that it takes two members for a majority.
    ...(replicas >= 5 ? [{ fault: "minority", ...PARTITION } as const] : []),
    { fault: "partition", insteadOf: ["minority"], ...PARTITION },
    { fault: "pause-partition", ...PAUSE },
    { fault: "pause", insteadOf: ["pause-partition"], ...PAUSE },
    kill,
    // It ends in a power loss too, so while there is time it takes the place of the plain one.
    ...(facts.hasSnapshots ? ofThree(risky("snapshot")) : []),
    // All members restart before the followers lose power, which then meets files that were opened again.
    risky("power-loss", { insteadOf: ["snapshot"], ...POWER_LOSS }),
    ...ofThree(risky("power-loss-failover", { needsFailover, ...POWER_LOSS })),
    risky("reboot", { insteadOf: ["power-loss-failover"], ...CRASH }),
    { fault: "flaky-links" },
    { fault: "slow-link" },
    ...cutLink,
    ...ofThree(risky("election-crash", { needsFailover })),
    ...shuffled<Step>([{ fault: "clock-partition", needsFailover }, ...lagging, ...switchover], random),
    ...shuffled<Step>([...cutLink, ...lagging, ...wipe, stall, clockBack], random),
    // By now even a service without ballast may have snapshots. This makes every member load its own.
    risky("reboot"),
    ...(facts.isLong ? shuffled(rare, random) : []),
  ];
}

function whyInMemory({ dataOutlives, isInMemory }: PlanFacts): string | undefined {
  if (dataOutlives === "nothing") return "the pods have no volume, so it would erase their data";
  return isInMemory ? "the leader keeps its writes only in memory, so it would erase them" : undefined;
}

/** The order of a later round: the faults that have run least often come first, and equal ones in a random order. */
export function reordered(plan: readonly Step[], { counts }: Pick<EarlierRounds, "counts">, random: Random): Step[] {
  const steps = shuffled(plan, random);
  const turnOf = ({ fault }: Step, at: number): number =>
    (counts[fault] ?? 0) + steps.slice(0, at).filter((step) => step.fault === fault).length;
  return steps
    .map((step, at) => ({ step, turn: turnOf(step, at) }))
    .sort((a, b) => a.turn - b.turn)
    .map(({ step }) => step);
}

/** Whether the step adds nothing to the faults so far. */
export const isNeedless = ({ insteadOf = [] }: Step, done: readonly FaultReport[]): boolean =>
  done.some(({ fault }) => insteadOf.includes(fault));

export interface RoundProgress {
  readonly done: readonly FaultReport[];
  /** Since the round's first fault. */
  readonly elapsedMs: number;
  /** What remains of a drill with a duration. */
  readonly leftMs?: number | undefined;
  /** Set if the whole plan is to run, however long it takes. */
  readonly isFull?: boolean | undefined;
  readonly earlier?: Pick<EarlierRounds, "failovers"> | undefined;
}

/** Why a step is skipped after the faults so far; undefined if it runs. A round's first fault always has the time. */
export function whySkipped(
  step: Step,
  { done, elapsedMs, leftMs, earlier, isFull }: RoundProgress,
): string | undefined {
  const advice = `${RUN_ANYWAY} ${step.fault}`;
  if (step.refusal !== undefined) return `${step.refusal}. ${advice}`;
  if (step.needsFailover && !earlier?.failovers && !done.some(isFailover))
    return "no other member has taken over under simpler faults";
  // In a drill with a duration, the first round has run these.
  if (done.length === 0 || (!earlier && (isFull || step.requiredFor))) return undefined;
  const expectedMs = (costOf(step) * elapsedMs) / done.reduce((sum, report) => sum + costOf(report), 0);
  if (expectedMs <= Math.min(isFull ? Infinity : BUDGET_MS - elapsedMs, leftMs ?? Infinity)) return undefined;
  return `${leftMs === undefined ? "the drill would take more than two minutes" : "the time was up"}. ${advice}`;
}

/** One step for each required class that applies here, and that no fault has tested with its full effect. */
export function missingSteps(
  plan: readonly Step[],
  run: Parameters<typeof hasTested>[0],
  impossible: ReadonlySet<FaultName>,
): Step[] {
  const open = plan.filter(
    ({ fault, requiredFor, refusal }) =>
      requiredFor && refusal === undefined && !impossible.has(fault) && !hasTested(run, requiredFor),
  );
  return open.filter((step) => step === open.find(({ requiredFor }) => requiredFor === step.requiredFor));
}

/** How long the leader stays away if nobody takes over. A service may rightly refuse to promote a member that lags. */
export function failoverTimeoutMs(done: readonly FaultReport[], next: FaultName, isRequired = false): number {
  const times = done.filter(isFailover).map(({ firstWriteMs = 0 }) => 2 * firstWriteMs);
  if (times.length === 0 || isRequired || faults[next].isSlow) return FIRST_FAILOVER_TIMEOUT_MS;
  return Math.min(FIRST_FAILOVER_TIMEOUT_MS, Math.max(MIN_FAILOVER_TIMEOUT_MS, ...times));
}

export function shuffled<T>(list: readonly T[], random: Random): T[] {
  return list
    .map((item) => ({ item, at: random.next() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}
