/** Computes the times of a fault from what the clients have seen. */
import type { FaultWindow } from "./exits.ts";
import { type FaultName, faults } from "./faults/faults.ts";
import type { FaultReport, Injection } from "./faults/types.ts";
import type { HistoryRecorder } from "./recorder.ts";
import type { Term } from "./terms.ts";
import { longestGap } from "./verdict.ts";

export interface FaultFacts {
  readonly fault: FaultName;
  readonly formerLeader: string;
  readonly injection: Injection;
  readonly atMs: number;
  readonly window: Pick<FaultWindow, "fromMs" | "healedAtMs"> | undefined;
  /** The first term that began after the fault. */
  readonly term: Term | undefined;
}

export function faultReportOf(
  recorder: HistoryRecorder<unknown, unknown>,
  { fault, formerLeader, injection, atMs, window, term }: FaultFacts,
): FaultReport {
  const { failureTimes, writeTimes } = recorder;
  const since = (time: number | undefined): number | undefined => (time === undefined ? undefined : time - atMs);
  const { fromMs = atMs, healedAtMs } = window ?? {};
  const until = recorder.now();
  const firstFailure = failureTimes.find((time) => time >= atMs);
  const downtimeMs = longestGap(writeTimes, atMs, until);
  // A write that slipped in before the fault took effect, or whose answer was on its way, shows no recovery.
  const endsOutage = (time: number, n: number) => time >= atMs && time - (writeTimes[n - 1] ?? 0) >= downtimeMs;
  const firstWrite =
    faults[fault].endsTerm && !term ? writeTimes.find(endsOutage) : recorder.firstWriteSentAfter(term?.atMs ?? atMs);
  return {
    fault,
    target: injection.target ?? formerLeader,
    how: injection.how,
    atMs,
    ...(fromMs < atMs && { preparedMs: atMs - fromMs }),
    ...(healedAtMs !== undefined && { healedMs: healedAtMs - atMs }),
    detectedMs: since(firstFailure),
    electedMs: since(term?.atMs),
    firstWriteMs: since(firstWrite),
    formerLeader,
    newLeader: term?.holder,
    downtimeMs,
    recoveredMs: until - atMs,
    ...injection.findings?.(),
  };
}
