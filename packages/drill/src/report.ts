/**
 * The result of a drill (a fault-injection test), which is written as JSON and shown as a page and in the terminal.
 * Times are milliseconds; `atMs` counts from the start of the drill.
 */
import { isAccepted } from "./accepted.ts";
import {
  type Anomaly,
  anomalyName,
  type Finding,
  type LostWrite,
  mostTellingFirst,
  type RecordedOperation,
  rankAnomalies,
} from "./anomalies/anomaly.ts";
import { type EarlierRounds, failoversOf, skippedOf, tallyOf, untriedOf } from "./coverage.ts";
import { type ContainerExit, exitSentence } from "./exits.ts";
import type { FaultName } from "./faults/faults.ts";
import type { FaultReport } from "./faults/types.ts";
import { type FailureStretch, type Outages, outageSentences } from "./outages.ts";
import type { OperationCounts, TimeSlice } from "./recorder.ts";
import { type Comparison, comparisonSentence } from "./storage/comparison.ts";
import { idleWorkloadsText, type WorkloadReport, workloadViolations } from "./workload-report.ts";

export interface SkippedFault {
  readonly fault: FaultName;
  readonly reason: string;
}

export type { LostWrite };

export interface DowntimeReport {
  readonly fault: FaultName;
  readonly count: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

export interface DrillReport {
  readonly system: string;
  readonly cluster: string;
  /** What the service says of itself, if its client can ask. */
  readonly serverVersion?: string;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly durationMs: number;
  readonly seed: number;
  readonly clients: number;
  readonly mix: Readonly<Record<string, number>>;
  /** Each from its injection on. The last one may be `isUnsettled`. */
  readonly faults: readonly FaultReport[];
  /** The classes of failure that apply and are required, but that no fault has tested. There is no pass then. */
  readonly missingClasses?: readonly string[];
  readonly skipped: readonly SkippedFault[];
  /** In a drill with a duration, the report is of the last round, and this sums up the others. */
  readonly earlier?: EarlierRounds | undefined;
  readonly downtime: readonly DowntimeReport[];
  readonly operations: Readonly<OperationCounts>;
  /** What went wrong, by name and with its evidence; the most telling first. Older reports lack it. */
  readonly anomalies?: readonly Anomaly[];
  /** What the user has accepted: kinds of anomaly, and commands. */
  readonly accept?: readonly string[];
  /** The anomalies that `accept` names. They are not among `anomalies`, and break no guarantee. */
  readonly accepted?: readonly Anomaly[];
  /** The exits of containers that no fault has caused. Older reports lack them. */
  readonly exits?: readonly ContainerExit[];
  /** The longest times without an acknowledged write. Older reports lack them. */
  readonly outages?: Outages;
  /** What the clients were told, for each stretch of failures. Older reports lack it. */
  readonly failures?: readonly FailureStretch[];
  /** What the verdict says nothing about: "failover", skipped faults, and classes of failure. Older reports lack it. */
  readonly untried?: readonly string[];
  /** What each workload has covered and found. Older reports lack it. */
  readonly workloads?: readonly WorkloadReport[];
  /** Keys of which an acknowledged write is missing. For a workload, it is the key with which those of the round begin. */
  readonly lost: readonly string[];
  /** Those writes, in the order in which they were acknowledged. Older reports lack them. */
  readonly lostWrites?: readonly LostWrite[];
  /** Keys that could not be read back. */
  readonly unread: readonly string[];
  /** False only if that is proven, for a single key or in a workload. */
  readonly isLinearizable: boolean;
  /** The keys whose check for linearizability has reached its limit. There is no pass then. */
  readonly undecided?: readonly string[];
  /**
   * The shortest non-linearizable prefix of any key's history; empty if there is none. In JSON, `returnedAt` is null
   * for a call that never returned.
   */
  readonly badHistory: readonly RecordedOperation[];
  readonly slices: readonly TimeSlice[];
  /** The final check of the members' data. Absent for a system that has none, and in older reports. */
  readonly comparison?: Comparison;
  /** What the clients have assumed about the system, or have not checked. */
  readonly note?: string | undefined;
  /** Why the drill ended before its last fault, if it did. Keys were not read back then. */
  readonly gaveUp?: string;
  /** Set if the drill was inconclusive, with the reason. */
  readonly noVerdict?: string;
  /** The violated guarantees, as sentences. The system has passed if there are none, and no `noVerdict`. */
  readonly broken: readonly string[];
}

type DrillFacts = Omit<DrillReport, "broken">;

/** Adds the conclusions to what a drill has seen. `facts` has only the anomalies of the history. */
export function concludeReport(seen: DrillFacts): DrillReport {
  const facts = { ...seen, ...(seen.exits && { exits: seen.exits.map((exit) => redated(exit, seen)) }) };
  const { anomalies = [], comparison, gaveUp, unread } = facts;
  const named = (kind: Finding["kind"], sentences: readonly string[] = []): Finding[] =>
    sentences.map((sentence) => ({ kind, sentence, operations: [] }));
  const [damage, exits] = [rankAnomalies(named("damaged-data", comparison?.unexplained)), exitAnomalies(facts.exits)];
  const unrecovered = rankAnomalies(
    named("did-not-recover", gaveUp === undefined ? unreadSentences(unread) : [gaveUp]),
  );
  const ofWorkloads = facts.workloads ?? [];
  const found = [...anomalies, ...exits];
  const isKnown = (anomaly: Anomaly): boolean => isAccepted(anomaly, facts.accept);
  const accepted = firstOfEach([
    ...(facts.earlier?.accepted ?? []),
    ...found.filter(isKnown),
    ...ofWorkloads.flatMap((workload) => workload.accepted ?? []),
  ]);
  const noVerdict = facts.noVerdict ?? whyInconclusive(facts);
  return {
    ...facts,
    ...withWorkloads(facts),
    anomalies: [
      ...mostTellingFirst([...anomalies, ...ofWorkloads.flatMap((workload) => workload.anomalies)]).map(
        ({ lostWrites: _, ...anomaly }) => anomaly,
      ),
      ...(followsDamage(facts) ? [...damage, ...exits] : [...exits, ...damage]),
      ...unrecovered,
    ].filter((anomaly) => !isKnown(anomaly)),
    ...(accepted.length > 0 && { accepted }),
    ...(noVerdict !== undefined && { noVerdict }),
    untried: untriedOf(facts),
    broken: violatedGuarantees(facts),
  };
}

/** These say that something came late, which no order of the operations rules out. */
const LATE = ["missed-expiry", "silent-watch", "stuck-client"];

/** What was lost, and whether all was linearizable, with the workloads' rounds beside the single keys. */
function withWorkloads({ workloads = [], lost, lostWrites = [], isLinearizable }: DrillFacts) {
  const found = workloads.flatMap(({ anomalies, accepted = [] }) => [...anomalies, ...accepted]);
  const losses = found.flatMap((anomaly) => anomaly.lostWrites ?? []);
  // One transaction may have lost several of its appends.
  const writes = [...new Map(losses.map((loss) => [loss.input, loss])).values()];
  return {
    isLinearizable: isLinearizable && found.every(({ kind }) => LATE.includes(kind)),
    ...(writes.length > 0 && {
      lost: [...new Set([...lost, ...writes.map(({ key }) => key)])],
      lostWrites: [...lostWrites, ...writes].sort((a, b) => a.acknowledgedAtMs - b.acknowledgedAtMs),
    }),
  };
}

/** Whether the first exit is that of a member with damage, which may restart to repair itself. */
function followsDamage({ exits = [], comparison }: DrillFacts): boolean {
  const first = exits.find(({ isAllowed }) => !isAllowed);
  return comparison?.unexplained.some((sentence) => sentence.startsWith(`${first?.pod} `)) === true;
}

/** An exit is not dated from a fault that was tried, and then skipped. */
function redated(exit: ContainerExit, { faults, skipped }: DrillFacts): ContainerExit {
  const isNamed = ({ fault }: { readonly fault: string }): boolean => fault === exit.faultBefore?.fault;
  if (!skipped.some(isNamed) || faults.some(isNamed)) return exit;
  const last = faults.findLast(({ atMs }) => atMs <= exit.atMs);
  return { ...exit, faultBefore: last && { fault: last.fault, sinceMs: exit.atMs - last.atMs } };
}

const firstOfEach = (anomalies: readonly Anomaly[]): Anomaly[] =>
  anomalies.filter(
    (each) => each === anomalies.find(({ kind, workload }) => kind === each.kind && workload === each.workload),
  );

export const exitAnomalies = (exits: readonly ContainerExit[] = []): Anomaly[] =>
  rankAnomalies(
    exits
      .filter(({ isAllowed }) => !isAllowed)
      .map((exit) => ({ kind: "unexpected-exit", sentence: exitSentence(exit), operations: [], log: exit.log })),
  );

function whyInconclusive({ missingClasses = [], undecided = [] }: DrillFacts): string | undefined {
  if (missingClasses.length > 0)
    return `A pass needs a test of ${missingClasses.join(" and of ")}, but no such fault took full effect. Drill again with a longer --timeout, or on a machine that is less busy.`;
  if (undecided.length === 0) return undefined;
  const keys = undecided.length === 1 ? "the key" : `${undecided.length} keys, such as`;
  return `The check for linearizability reached its limit on ${keys} ${undecided[0]}: too many operations were under way at once. Drill again with fewer --clients.`;
}

export const unreadSentences = (unread: readonly string[]): string[] =>
  unread.length > 0 ? [`${unread.length} keys can't be read back, such as ${unread[0]}.`] : [];

/** Evidence on several keys, as of a split brain, does not say which of them is not linearizable by itself. */
const keyOfEvidence = (anomalies: readonly Anomaly[] = []): string | undefined =>
  anomalies.find(({ operations }) => new Set(operations.map(({ key }) => key)).size === 1)?.operations[0]?.key;

/** Checks what must hold in every drill. */
export function violatedGuarantees(report: DrillFacts): string[] {
  const { lost, unread, isLinearizable, badHistory, faults, gaveUp } = report;
  const isOpen = (kind: Finding["kind"]): boolean => !isAccepted({ kind, sentence: "", operations: [] }, report.accept);
  const open = report.anomalies?.filter(({ kind }) => isOpen(kind));
  const areAllAccepted = open?.length === 0 && open.length !== report.anomalies?.length;
  const names = open?.filter(({ kind }) => kind !== "not-linearizable").map(({ kind }) => anomalyName(kind));
  const damage = report.comparison?.unexplained ?? [];
  const found = names?.length ? ` Found: ${names.join(", ")}.` : "";
  const shownLoss = keyOfEvidence(open?.filter(({ kind }) => kind === "lost-write"));
  const lostKey = lost.find((key) => key === shownLoss) ?? lost[0];
  const badKey = keyOfEvidence(open) ?? badHistory[0]?.key;
  return [
    ...(lost.length > 0 && isOpen("lost-write")
      ? [
          `Acknowledged writes are lost on ${lost.length === 1 ? "the key" : `${lost.length} keys, such as`} ${lostKey}.`,
        ]
      : []),
    ...unreadSentences(unread),
    ...(isLinearizable || areAllAccepted ? [] : [`The history of ${badKey} is not linearizable.${found}`]),
    ...workloadViolations(report.workloads),
    ...(followsDamage(report) ? damage : []),
    ...(isOpen("unexpected-exit") ? exitAnomalies(report.exits) : []).map(({ sentence }) => sentence),
    ...faults.flatMap(({ fault, broken = [] }) => broken.map((violation) => `Under ${fault}: ${violation}`)),
    ...(followsDamage(report) ? [] : damage),
    ...(gaveUp === undefined ? [] : [`The drill gave up: ${gaveUp}`]),
  ];
}

export const NOTHING_SHOWN = "No fault could take effect here, so nothing was shown.";

/** The reason for a `noVerdict` after a wait has ended with `unreachable`. */
export const unreachableMessage = (timeoutMessage: string): string =>
  `${timeoutMessage} Kubernetes calls it ready: check the port, and the connection from this machine.`;

/** The reason for a `noVerdict` if the clients were not served although nothing was done to the system. */
export function beforeFaultMessage(problem: string, error?: { reason: string; count: number }): string {
  const commonest = error ? ` The commonest error, ${error.count} times: ${error.reason}` : "";
  return `No fault was injected. ${problem}${commonest}`;
}

/** Ends the reason for leaving out a fault that may well take effect. */
export const RUN_ANYWAY = "To run it anyway: --fault";

export const skippedText = (fault: string, reason: string): string =>
  `${fault} ${reason.includes(RUN_ANYWAY) ? "was skipped" : "can't take effect here"}: ${reason}`;

export const anomalyLabel = ({
  kind,
  workload,
}: {
  readonly kind: string;
  readonly workload?: string | undefined;
}): string => `${anomalyName(kind)}${workload ? ` in ${workload}` : ""}`;

/** The verdict in a sentence or two. */
export function verdictOf(report: DrillReport): string {
  const { broken, noVerdict, comparison } = report;
  if (broken.length > 0) return `BROKEN: ${broken.join(" ")}`;
  if (noVerdict !== undefined) return `No verdict. ${noVerdict}`;
  const compared = comparison ? ` ${comparisonSentence(comparison)}` : "";
  const limit = failoversOf(report) > 0 ? "" : " But no failover took place, so none is shown to be safe.";
  const { operations, rounds, outages } = tallyOf(report);
  const checked = `${operations.writes.toLocaleString("en")} acknowledged writes were checked${rounds > 1 ? ` in ${rounds} rounds` : ""}.${compared}${limit}${idleWorkloadsText(report.workloads)}${outageSentences(outages)}`;
  const untried = skippedOf(report).join(", ");
  const accepted = report.accepted?.map(anomalyLabel).join(", ");
  if (accepted)
    return `${untried && `Not tried: ${untried}. `}Accepted: ${accepted}. Every other promise held${untried && " under the other faults"}. ${checked}`;
  return untried
    ? `Not tried: ${untried}. Under the other faults every promise held. ${checked}`
    : `Every promise held. ${checked}`;
}
