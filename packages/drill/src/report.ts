/**
 * The result of a drill (a fault-injection test), which is written as JSON and shown as a page and in the terminal.
 * Times are milliseconds; `atMs` counts from the start of the drill.
 */
import type { Operation } from "@coracle/sim";
import type { FaultName } from "./faults/faults.ts";
import type { FaultReport } from "./faults/types.ts";
import type { OperationCounts, TimeSlice } from "./recorder.ts";
import { type Comparison, comparisonSentence } from "./storage/comparison.ts";

export interface SkippedFault {
  readonly fault: FaultName;
  readonly reason: string;
}

export interface LostWrite {
  readonly key: string;
  readonly input: unknown;
  readonly acknowledgedAtMs: number;
  /** What was read afterwards. */
  readonly found: unknown;
}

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
  /** ISO 8601. */
  readonly startedAt: string;
  readonly durationMs: number;
  readonly seed: number;
  readonly clients: number;
  readonly mix: Readonly<Record<string, number>>;
  readonly faults: readonly FaultReport[];
  readonly skipped: readonly SkippedFault[];
  readonly downtime: readonly DowntimeReport[];
  readonly operations: Readonly<OperationCounts>;
  /** Keys that have lost an acknowledged write. */
  readonly lost: readonly string[];
  /** Those writes, in the order in which they were acknowledged. Older reports lack them. */
  readonly lostWrites?: readonly LostWrite[];
  /** Keys that could not be read back. */
  readonly unread: readonly string[];
  readonly isLinearizable: boolean;
  /**
   * The shortest non-linearizable prefix of any key's history; empty if there is none. In JSON, `returnedAt` is null
   * for a call that never returned.
   */
  readonly badHistory: readonly Operation<unknown, unknown>[];
  readonly slices: readonly TimeSlice[];
  /** The final check of the members' data. Absent for a system that has none, and in older reports. */
  readonly comparison?: Comparison;
  /** Why the drill ended before its last fault, if it did. Keys were not read back then. */
  readonly gaveUp?: string;
  /** Set if the drill was inconclusive, with the reason. */
  readonly noVerdict?: string;
  /** The violated guarantees, as sentences. The system has passed if there are none, and no `noVerdict`. */
  readonly broken: readonly string[];
}

/** Checks what must hold in every drill. */
export function violatedGuarantees(report: Omit<DrillReport, "broken">): string[] {
  const { lost, unread, isLinearizable, badHistory, faults, gaveUp } = report;
  return [
    ...(lost.length > 0
      ? [
          `Acknowledged writes are lost on ${lost.length === 1 ? "the key" : `${lost.length} keys, such as`} ${lost[0]}.`,
        ]
      : []),
    ...(unread.length > 0 ? [`${unread.length} keys can't be read back, such as ${unread[0]}.`] : []),
    ...(isLinearizable ? [] : [`The history of ${badHistory[0]?.key} is not linearizable.`]),
    ...faults.flatMap(({ fault, broken = [] }) => broken.map((violation) => `Under ${fault}: ${violation}`)),
    ...(report.comparison?.unexplained ?? []),
    ...(gaveUp === undefined ? [] : [`The drill gave up: ${gaveUp}`]),
  ];
}

export const NOTHING_SHOWN = "No fault could take effect here, so nothing was shown.";

/** The reason for a `noVerdict` after a wait has ended with `unreachable`. */
export const unreachableMessage = (timeoutMessage: string): string =>
  `${timeoutMessage} Kubernetes calls it ready: check the port, and the connection from this machine.`;

export const skippedText = (fault: string, reason: string): string => `${fault} can't take effect here: ${reason}`;

/** Names the kills after which the same member led again, so that their short downtime isn't taken for a failover. */
export function withoutFailover({ faults }: Pick<DrillReport, "faults">): string[] {
  const withSameLeader = faults.filter(
    ({ fault, target, newLeader = target }) => (fault === "kill" || fault === "kill-pod") && newLeader === target,
  );
  return [...new Set(withSameLeader.map(({ fault, target }) => `${fault} of ${target}`))].map(
    (kill) => `After ${kill}, no other member took over: that tested a restart. For a failover, use --fault pause.`,
  );
}

/** The faults, and parts of faults, that did not take place. */
export const untriedOf = ({ skipped, faults }: DrillReport): string[] => [
  ...new Set([...skipped.map(({ fault }) => fault), ...faults.flatMap(({ untried }) => untried ?? [])]),
];

/** The verdict in a sentence or two. */
export function verdictOf(report: DrillReport): string {
  const { broken, noVerdict, operations, comparison } = report;
  if (broken.length > 0) return `BROKEN: ${broken.join(" ")}`;
  if (noVerdict !== undefined) return `No verdict. ${noVerdict}`;
  const compared = comparison ? ` ${comparisonSentence(comparison)}` : "";
  const checked = `${operations.writes.toLocaleString("en")} acknowledged writes were checked.${compared}`;
  const untried = untriedOf(report).join(", ");
  return untried
    ? `Not tried: ${untried}. Under the other faults every promise held. ${checked}`
    : `Every promise held. ${checked}`;
}
