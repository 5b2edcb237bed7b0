/**
 * A drill's result as JUnit XML, for the test reports of CI systems. A violated guarantee is a `failure`. A drill that
 * could not run or has no verdict is an `error`. What was not tried or not checked is `skipped`, and never passes.
 */
import { untriedOf } from "./coverage.ts";
import { escapeMarkup } from "./markup.ts";
import { anomalyLabel, type DrillReport, verdictOf } from "./report.ts";
import { scenarioSummary } from "./scenarios/run.ts";
import type { ScenarioReport } from "./scenarios/types.ts";
import { anomalyText, summaryOf } from "./summary.ts";
import { uncoveredOf } from "./workload-report.ts";

interface Problem {
  readonly tag: "failure" | "error" | "skipped";
  readonly message: string;
  readonly type?: string | undefined;
  readonly details?: string | undefined;
}

interface TestCase {
  readonly name: string;
  readonly durationMs?: number;
  readonly problem: Problem | undefined;
}

/** The test case that every file has, so that a CI system can follow it from run to run. */
const VERDICT = "verdict";

/** One test suite. Its case `verdict` passes only if the drill does. */
export function junitOf(report: DrillReport | ScenarioReport): string {
  return "results" in report
    ? suiteOf(report.system, scenarioCases(report), scenarioSummary(report))
    : suiteOf(report.system, drillCases(report), summaryOf(report));
}

/** For a drill that has no report. */
export const junitOfError = (system: string, message: string): string =>
  suiteOf(system, [{ name: VERDICT, problem: { tag: "error", message } }], message);

function problemOf({ broken, noVerdict }: Pick<DrillReport, "broken" | "noVerdict">): Problem | undefined {
  if (broken.length > 0) return { tag: "failure", message: broken.join(" ") };
  return noVerdict === undefined ? undefined : { tag: "error", message: noVerdict };
}

const skippedCase = (name: string, message: string): TestCase => ({ name, problem: { tag: "skipped", message } });

/** Faults have no passing cases of their own: they share one history, which can't tell which of them lost a write. */
function drillCases(report: DrillReport): TestCase[] {
  const { anomalies = [], skipped, durationMs } = report;
  const problem = problemOf(report);
  const details = [...anomalies.map((anomaly) => anomalyText(report, anomaly)), verdictOf(report)].join("\n\n");
  return [
    { name: VERDICT, durationMs, problem: problem && { ...problem, type: anomalies[0]?.kind, details } },
    ...(report.accepted ?? []).map(
      (anomaly): TestCase => ({
        name: `accepted: ${anomalyLabel(anomaly)}`,
        problem: { tag: "skipped", message: anomaly.sentence, details: anomalyText(report, anomaly) },
      }),
    ),
    ...untriedOf(report).map((name) =>
      skippedCase(name, skipped.find(({ fault }) => fault === name)?.reason ?? "not tested"),
    ),
    ...uncoveredOf(report.workloads).map(({ name, reason }) => skippedCase(name, reason)),
  ];
}

function scenarioCases(report: ScenarioReport): TestCase[] {
  const runs = new Map<string, number>();
  const cases = report.results.flatMap((result) => {
    const { scenario, durationMs, skipped, unchecked = [] } = result;
    const run = (runs.get(scenario) ?? 0) + 1;
    runs.set(scenario, run);
    // Some CI systems show only one of the cases that share a name.
    const name = run === 1 ? scenario : `${scenario} (${run})`;
    const problem = problemOf(result);
    return [
      problem || skipped === undefined ? { name, durationMs, problem } : skippedCase(name, skipped),
      ...unchecked.map((what) => skippedCase(`${name}: ${what}`, "not checked")),
    ];
  });
  return [{ name: VERDICT, problem: problemOf(report) }, ...cases];
}

const seconds = (ms: number): string => (ms / 1000).toFixed(3);

const attributes = (values: Readonly<Record<string, string | number | undefined>>): string =>
  Object.entries(values)
    .flatMap(([name, value]) => (value === undefined ? [] : [`${name}="${escapeMarkup(String(value))}"`]))
    .join(" ");

function suiteOf(system: string, cases: readonly TestCase[], output: string): string {
  const name = `drill.${system}`;
  const count = (tag: Problem["tag"]): number => cases.filter(({ problem }) => problem?.tag === tag).length;
  const time = seconds(cases.reduce((sum, { durationMs = 0 }) => sum + durationMs, 0));
  const totals = { tests: cases.length, failures: count("failure"), errors: count("error"), time };
  return `<?xml version="1.0" encoding="UTF-8"?>
<testsuites ${attributes(totals)}>
  <testsuite ${attributes({ name, ...totals, skipped: count("skipped") })}>
${cases.map((each) => `    ${caseOf(name, each)}`).join("\n")}
    <system-out>${escapeMarkup(output)}</system-out>
  </testsuite>
</testsuites>
`;
}

function caseOf(classname: string, { name, durationMs = 0, problem }: TestCase): string {
  const start = `<testcase ${attributes({ classname, name, time: seconds(durationMs) })}`;
  if (!problem) return `${start}/>`;
  const { tag, message, type, details = message } = problem;
  return `${start}><${tag} ${attributes({ message, type })}>${escapeMarkup(details)}</${tag}></testcase>`;
}
