/** Judges a journal, and describes the outcome. Pure. */
import { fixed, table } from "../harness/report.ts";
import { type Entry, ofType } from "./journal.ts";
import { formatAmount, RESOURCES, type Resource } from "./resources.ts";
import { describeScaling, faultsOfScaling } from "./scaling.ts";
import type { System } from "./system.ts";
import { groupBy, isFault, judge, type Law, type Verdict } from "./verdict.ts";

export interface Finding extends Verdict {
  readonly resource: Resource;
  readonly member: string;
  readonly law: Law;
  readonly limit: number | undefined;
}

const DAY_SECONDS = 86_400;

export function findingsOf(system: System, entries: readonly Entry[]): Finding[] {
  const samples = ofType(entries, "sample");
  return (Object.keys(RESOURCES) as Resource[]).flatMap((resource) => {
    const lawOf = system.laws[resource] ?? RESOURCES[resource].law;
    const own = samples.filter((sample) => sample.resource === resource);
    const findings = groupBy(own, ({ member }) => member).map((series) => {
      const { member = "", limit } = series[0] ?? {};
      const law = typeof lawOf === "function" ? lawOf(member) : lawOf;
      const points = series.map((sample) => {
        return { ...sample, days: (system.ageSeconds?.(sample, member) ?? sample.seconds) / DAY_SECONDS };
      });
      return { resource, member, law, limit, ...judge(points, law, limit) };
    });
    return findings.sort((a, b) => a.member.localeCompare(b.member));
  });
}

/** Why the run has failed. Empty if it has not. */
export const faultsOf = (system: System, entries: readonly Entry[]): string[] => [
  ...ofType(entries, "failure").map(({ seconds, text }) => `After ${fixed(seconds)} s: ${text}`),
  ...findingsOf(system, entries)
    .filter(isFault)
    .map(
      ({ resource, member, finding, peak }) => `${member}, ${resource}: ${finding} (${formatAmount(resource, peak)}).`,
    ),
  ...faultsOfScaling(ofType(entries, "measurement")),
];

export const describeFaults = (faults: readonly string[]): string =>
  faults.length > 0 ? `**Failed.**\n\n${faults.map((fault) => `- ${fault}`).join("\n")}` : "**No fault was found.**";

/** The paragraphs of a run's page. `drawing` is the name of its picture. */
export function describeRun(system: System, entries: readonly Entry[], drawing: string): string[] {
  const faults = faultsOf(system, entries);
  const { seconds = 0, height = 0 } = entries.at(-1) ?? {};
  const operations = ofType(entries, "operation");
  const interrupted = operations.filter(({ wasInterrupted }) => wasInterrupted);
  const cost = ofType(entries, "cost").at(-1);
  const isComplete = ofType(entries, "end").length > 0;
  const summary = [
    `${system.name} ran for ${fixed(seconds / 60, 1)} minutes${height > 0 ? ` and ${fixed(height)} blocks` : ""},`,
    `with ${operations.length} operations, of which ${interrupted.length} were interrupted.`,
    isComplete ? "The data was checked after each." : "**The run was not finished.**",
    cost ? `Cluster, pods, commands and driver took ${fixed(cost.cpuSeconds / 60, 1)} minutes of CPU time.` : "",
  ];
  const head = ["resource", "of", "may grow with", "peak", "limit", "verdict", "a day", "full on day"];
  return [
    summary.join(" ").trim(),
    describeFaults(faults),
    `![The resources of ${system.name} over time](${drawing})`,
    table(head, findingsOf(system, entries).map(rowOf)),
    ...describeScaling(system, ofType(entries, "measurement")),
  ];
}

function rowOf(finding: Finding): string[] {
  const { resource, member, law, peak, floor, limit, perDay, fullOnDay } = finding;
  const amount = (value: number | undefined): string => (value === undefined ? "" : formatAmount(resource, value));
  const name = isFault(finding) ? `**${finding.finding}**` : finding.finding;
  const verdict = floor ? `${name}, from ${amount(floor.from)} to ${amount(floor.to)}` : name;
  const day = fullOnDay === undefined ? "" : fixed(fullOnDay, fullOnDay < 10 ? 1 : 0);
  return [resource, member, law.follows, amount(peak), amount(limit), verdict, amount(perDay), day];
}
