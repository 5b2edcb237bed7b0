/** Anomalies: the named ways in which a system breaks its guarantees, each with the operations that prove it. */
import type { Operation } from "@coracle/sim";

/** Causes come before their effects: a split brain loses writes, and a lost write makes reads stale. */
const KINDS = [
  "split-brain",
  "corrupt-value",
  "aborted-read",
  "lost-write",
  "lost-update",
  "duplicate-write",
  "dirty-read",
  "diverged-replicas",
  "stale-read",
  "not-linearizable",
  "damaged-data",
  "did-not-recover",
] as const;

export type AnomalyKind = (typeof KINDS)[number];

export interface RecordedOperation<In = unknown, Out = unknown> extends Operation<In, Out> {
  /** The pod that answered, if the client knows it. */
  readonly member?: string | undefined;
}

/** One occurrence of an anomaly. */
export interface Finding {
  readonly kind: AnomalyKind;
  /** What happened, and at which pods. */
  readonly sentence: string;
  /** The evidence: at most three operations. In JSON, `returnedAt` is null for a call that never returned. */
  readonly operations: readonly RecordedOperation[];
}

/** The first occurrence of a kind of anomaly. */
export interface Anomaly extends Finding {
  /** How many occurrences were found. */
  readonly count: number;
}

/** An acknowledged write that is missing at the end, and what was read instead. */
export interface Loss {
  readonly write: RecordedOperation;
  readonly found: unknown;
}

/** What is wrong with one key's history. */
export interface Diagnosis {
  readonly findings: readonly Finding[];
  readonly losses: readonly Loss[];
}

export const anomalyName = (kind: AnomalyKind): string => kind.replaceAll("-", " ");

/** One anomaly for each kind that was found, the most telling first. */
export function rankAnomalies(findings: readonly Finding[]): Anomaly[] {
  const timeOf = ({ operations }: Finding): number => operations[0]?.calledAt ?? 0;
  return KINDS.flatMap((kind) => {
    const all = findings.filter((finding) => finding.kind === kind).sort((a, b) => timeOf(a) - timeOf(b));
    return all[0] ? [{ ...all[0], count: all.length }] : [];
  });
}
