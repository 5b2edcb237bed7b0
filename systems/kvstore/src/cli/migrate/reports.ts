/** The results of `kvstore migrate`, as lines for people. */

import type { CheckResult } from "../../migration/check/check.ts";
import type { Finding } from "../../migration/check/rules.ts";
import { type Comparison, MAX_LISTED } from "../../migration/compare/compare.ts";
import type { Estimate } from "../../migration/compare/estimate.ts";
import type { CutoverResult } from "../../migration/cutover/cutover.ts";
import { hearsAll, type ScanProgress } from "../../migration/progress.ts";
import { describeMarked, MAX_MEASURED_LAG_MS, type MigrationStatus } from "../../migration/status.ts";
import { humanBytes } from "../../server/info/fields.ts";

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;

export const isError = ({ level }: Finding): boolean => level === "error";
export const findingLine = ({ level, topic, message }: Finding): string => `${level}: ${topic}: ${message}`;
export const warningLine = (text: string): string => `warning: ${text}`;

export function checkLines({ server, primaries, keys, areKeysChecked, findings }: CheckResult): string[] {
  const errors = findings.filter(isError).length;
  const summary = `${counted(errors, "error")}, ${counted(findings.length - errors, "warning")}.`;
  return [
    `${server} with ${keys === undefined ? "an unknown number of keys" : counted(keys, "key")}${primaries > 1 ? ` on ${primaries} primaries` : ""}.`,
    ...findings.map(findingLine),
    areKeysChecked ? summary : `${summary} The keys were not checked.`,
  ];
}

function methodText({ isSilent, hasHeard, unheard = [] }: Partial<ScanProgress>): string {
  const advice = "add EA to notify-keyspace-events, if the source has that setting";
  if (isSilent) return `repeated scans, since no notifications arrive: ${advice}`;
  if (unheard.length > 0) return `repeated scans, since no notifications arrive for ${unheard.join(", ")}: ${advice}`;
  return hasHeard ? "scan, with keyspace notifications" : "scan; no keyspace notification is known to have arrived";
}

export function statusLines(status: MigrationStatus): string[] {
  const { phase, message, source, keys, dump, restartReason, problem, isFenced, scan, marked, refusal } = status;
  const isLoading = dump && dump.loadedBytes < dump.dumpBytes;
  const rows = {
    phase,
    source: isFenced ? `${source}, fenced: it refuses writes` : source,
    method: scan && methodText(scan),
    excluded: status.excluded?.join(" "),
    keys: `${keys}`,
    dump: isLoading && `${humanBytes(dump.loadedBytes)} of ${humanBytes(dump.dumpBytes)} loaded`,
    lag: phase === "following" && lagText(status),
    marked: marked && `${describeMarked(marked)}: no cutover until copied again, or deleted on the source`,
    refused: refusal,
    restarted: restartReason && `because ${restartReason}`,
    problem,
  };
  const lines = Object.entries(rows).flatMap(([name, text]) => (text ? [`${name.padEnd(10)}${text}`] : []));
  return [...lines, message];
}

export const needsAttention = (status: MigrationStatus): boolean =>
  ["stopped", "failed", "finishing", "aborting"].includes(status.phase) || !!status.problem || !!status.marked;

function lagText({ lagBytes, lagMs, problem, scan }: MigrationStatus): string {
  if (scan && !hearsAll(scan)) return "unknown, since writes may go unnoticed: cutover --dry-run compares a sample";
  if (scan)
    return scan.isScanning
      ? "unknown until all keys are scanned again"
      : `${counted(scan.lagKeys ?? 0, "key")} known to have changed`;
  if (lagBytes === undefined) return problem ? "unknown" : "unknown without --from";
  return `${counted(lagBytes, "byte")}, ${lagMs ?? `more than ${MAX_MEASURED_LAG_MS}`} ms`;
}

export function comparisonLines(comparison: Comparison): string[] {
  const { keys, differences, uncompared, uncomparedKeys, copied, copiedKeys, pausesMs } = comparison;
  const found =
    differences.length >= MAX_LISTED
      ? `stopped at ${MAX_LISTED} differences`
      : counted(differences.length, "difference");
  return [
    ...copied.map((line) => `copied again: ${line}`),
    ...differences.map((line) => `differs: ${line}`),
    ...uncompared.map((line) => `not compared: ${line}`),
    `Scanned ${counted(keys.source, "key")} of the source and ${keys.store} of the store: ${found}, ${uncomparedKeys} not compared.`,
    ...(copiedKeys > 0 ? [`That is after copying ${counted(copiedKeys, "key")} again.`] : []),
    ...(pausesMs.length > 0 ? [`For keys that kept changing, writers waited ${pausesMs.join(", ")} ms.`] : []),
    ...(uncomparedKeys > 0 ? ["Keys that keep changing need a longer --max-pause, or a quieter time."] : []),
  ];
}

export const estimateLine = ({ keys, sampledKeys, differingShare, durationMs }: Estimate): string =>
  `Comparing ${counted(keys, "key")} will take about ${(durationMs / 1000).toFixed(1)} s, by a sample of ${sampledKeys}.` +
  (differingShare > 0
    ? ` About ${Number((100 * differingShare).toPrecision(2))}% differ, and copying them is included.`
    : "") +
  (sampledKeys < keys ? " Large keys outside the sample add to that." : "");

export function cutoverLines({ keys, comparison, pauseMs, unfenceCommand, warnings }: CutoverResult): string[] {
  const pause = pauseMs === undefined ? "" : ` Writes paused for ${pauseMs} ms.`;
  const wayBack = `The source refuses writes. To go back without the store's new writes, run on each of its nodes: ${unfenceCommand}`;
  return [
    ...(comparison
      ? [`Compared ${counted(comparison.keys, "key")}: all are equal, after copying ${comparison.mendedKeys} again.`]
      : []),
    `The store serves ${counted(keys, "key")}.${pause}`,
    ...(unfenceCommand ? [wayBack] : []),
    ...warnings.map(warningLine),
  ];
}
