/** Checks a saved history again, as the drill did, without a cluster. Pure. */
import { isAccepted, isAcceptedIn } from "../accepted.ts";
import { type Anomaly, rankAnomalies, type WorkloadOperation } from "../anomalies/anomaly.ts";
import { DrillError } from "../errors.ts";
import { withWords } from "../evidence-words.ts";
import { type DrillHistory, type HistoryEntry, withCommands } from "../history.ts";
import type { DrillPlugin } from "../plugin.ts";
import { type CheckOptions, checkHistory } from "../verdict.ts";

export interface Recheck {
  /** How many operations were given to a checker. */
  readonly operations: number;
  readonly anomalies: readonly Anomaly[];
  /** The keys whose check has reached its limit. */
  readonly undecided: readonly string[];
}

/** The operation as it was known at `atMs`. */
function operationOf(entry: HistoryEntry, atMs = Infinity): WorkloadOperation {
  const { client, member, key, input, commands, calledAt, endedAt = Infinity, output } = entry;
  const outcome = endedAt > atMs ? "unknown" : entry.outcome;
  const call = { client, member, key, input, calledAt, ...(commands && { commands }) };
  if (outcome === "done") return { ...call, returnedAt: endedAt, output };
  return { ...call, returnedAt: Infinity, output: undefined, ...(outcome === "refused" && { isRefused: true }) };
}

/** Leaves out what `accept` names. Throws `bad-plan` if the plug-in lacks one of the history's workloads. */
export function recheck(
  plugin: DrillPlugin,
  { entries, rounds }: Pick<DrillHistory, "entries" | "rounds">,
  { accept, ...options }: CheckOptions = {},
): Recheck {
  const own = entries
    .filter(({ workload, isUnchecked }) => workload === undefined && !isUnchecked)
    .sort((a, b) => (a.endedAt ?? a.calledAt) - (b.endedAt ?? b.calledAt))
    .map((entry) => ({ entry, operation: operationOf(entry) }));
  const those = (isWanted: (entry: HistoryEntry) => boolean | undefined): WorkloadOperation[] =>
    own.filter(({ entry }) => isWanted(entry)).map(({ operation }) => operation);
  const lastWrites = new Map(those(({ isLastWrite }) => isLastWrite).map((write) => [write.key, write]));
  const refused = those(({ outcome }) => outcome === "refused");
  const verdict = checkHistory(
    those(({ outcome }) => outcome !== "refused"),
    plugin,
    lastWrites,
    refused,
    options,
  );
  const anomalies = withCommands(
    plugin,
    verdict.anomalies.filter((each) => !isAccepted(each, accept)),
  );
  let operations = own.length;
  const names = Object.keys(plugin.workloads ?? {});
  const inReportOrder = rounds.toSorted((a, b) => names.indexOf(a.workload) - names.indexOf(b.workload));
  for (const { workload: name, key, checkedAtMs } of inReportOrder) {
    if (checkedAtMs === undefined) continue;
    const workload = plugin.workloads?.[name];
    if (!workload) throw new DrillError("bad-plan", `The history has the workload ${name}, and this client has not.`);
    const history = entries
      .filter((entry) => entry.workload === name && entry.key === key && entry.calledAt <= checkedAtMs)
      .map((entry) => operationOf(entry, checkedAtMs));
    operations += history.length;
    const findings = workload.check(history as Parameters<typeof workload.check>[0]);
    for (const found of rankAnomalies(findings.filter((each) => !isAcceptedIn(workload, each, accept)))) {
      const first = anomalies.find((each) => each.workload === name && each.kind === found.kind);
      if (first) anomalies[anomalies.indexOf(first)] = { ...first, count: first.count + found.count };
      else anomalies.push(withWords(name, workload, found));
    }
  }
  return { operations, anomalies, undecided: verdict.undecided ?? [] };
}
