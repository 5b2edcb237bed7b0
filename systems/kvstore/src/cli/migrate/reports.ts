/** The results of `kvstore migrate`, as lines for people. */
import type { CheckResult } from "../../migration/check/check.ts";
import type { Finding } from "../../migration/check/rules.ts";
import { type Comparison, MAX_LISTED } from "../../migration/compare/compare.ts";
import type { CutoverResult } from "../../migration/cutover/cutover.ts";
import { MAX_MEASURED_LAG_MS, type MigrationStatus } from "../../migration/status.ts";
import { humanBytes } from "../../server/info/fields.ts";

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;

export const isError = ({ level }: Finding): boolean => level === "error";
export const findingLine = ({ level, topic, message }: Finding): string => `${level}: ${topic}: ${message}`;
export const warningLine = (text: string): string => `warning: ${text}`;

export function checkLines({ server, primaries, keys, areKeysChecked, findings }: CheckResult): string[] {
  const errors = findings.filter(isError).length;
  const summary = `${counted(errors, "error")}, ${counted(findings.length - errors, "warning")}.`;
  return [
    `${server} with ${counted(keys, "key")}${primaries > 1 ? ` on ${primaries} primaries` : ""}.`,
    ...findings.map(findingLine),
    areKeysChecked ? summary : `${summary} The keys were not checked.`,
  ];
}

export function statusLines(status: MigrationStatus): string[] {
  const { phase, message, source, keys, dump, restartReason, problem, isFenced } = status;
  const isLoading = dump && dump.loadedBytes < dump.dumpBytes;
  const rows = {
    phase,
    source: isFenced ? `${source}, fenced: it refuses writes` : source,
    keys: `${keys}`,
    dump: isLoading && `${humanBytes(dump.loadedBytes)} of ${humanBytes(dump.dumpBytes)} loaded`,
    lag: phase === "following" && lagText(status),
    restarted: restartReason && `because ${restartReason}`,
    problem,
  };
  const lines = Object.entries(rows).flatMap(([name, text]) => (text ? [`${name.padEnd(10)}${text}`] : []));
  return [...lines, message];
}

export const needsAttention = (status: MigrationStatus): boolean =>
  ["stopped", "failed", "finishing", "aborting"].includes(status.phase) || !!status.problem;

function lagText({ lagBytes, lagMs, problem }: MigrationStatus): string {
  if (lagBytes === undefined) return problem ? "unknown" : "unknown without --from";
  return `${counted(lagBytes, "byte")}, ${lagMs ?? `more than ${MAX_MEASURED_LAG_MS}`} ms`;
}

export function comparisonLines({ keys, differences, uncompared, uncomparedKeys, pausesMs }: Comparison): string[] {
  const found =
    differences.length >= MAX_LISTED
      ? `stopped at ${MAX_LISTED} differences`
      : counted(differences.length, "difference");
  return [
    ...differences.map((line) => `differs: ${line}`),
    ...uncompared.map((line) => `not compared: ${line}`),
    `Scanned ${counted(keys.source, "key")} of the source and ${keys.store} of the store: ${found}, ${uncomparedKeys} not compared.`,
    ...(pausesMs.length > 0 ? [`For keys that kept changing, writers waited ${pausesMs.join(", ")} ms.`] : []),
    ...(uncomparedKeys > 0 ? ["Keys that keep changing need a longer --max-pause, or a quieter time."] : []),
  ];
}

export function cutoverLines({ keys, pauseMs, unfenceCommand, warnings }: CutoverResult): string[] {
  const pause = pauseMs === undefined ? "" : ` Writes paused for ${pauseMs} ms.`;
  const wayBack = `The source refuses writes. To go back without the store's new writes, run on each of its nodes: ${unfenceCommand}`;
  return [
    `The store serves ${counted(keys, "key")}.${pause}`,
    ...(unfenceCommand ? [wayBack] : []),
    ...warnings.map(warningLine),
  ];
}
