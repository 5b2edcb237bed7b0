/** Renders a drill's report as a self-contained HTML page: the evidence, the verdict, the plot and the faults. */

import type { Anomaly } from "./anomalies/anomaly.ts";
import { failoversOf, skippedOf, tallyOf, withoutFailover } from "./coverage.ts";
import { anomalyTitle, EVIDENCE_HEAD, evidenceNotes, evidenceRows } from "./evidence.ts";
import { exitSentence } from "./exits.ts";
import type { FaultReport } from "./faults/types.ts";
import { escapeMarkup } from "./markup.ts";
import { plot } from "./plot.ts";
import { anomalyLabel, type DrillReport, skippedText, verdictOf } from "./report.ts";
import {
  FAILURES_HEAD,
  failureCells,
  faultTimes,
  formatMs,
  historyLines,
  LOST_HEAD,
  limitsOfPass,
  linearizableText,
  lostCells,
  lostCount,
} from "./summary.ts";
import { timeline } from "./timeline.ts";

export function pageOf(report: DrillReport): string {
  const title = `Drill of ${report.system}: ${headlineOf(report)}`;
  const notes = [
    ...report.skipped.map(({ fault, reason }) => skippedText(fault, reason)),
    ...withoutFailover(report),
    ...(report.accepted ?? []).map((anomaly) => `Accepted: ${anomalyTitle(anomaly)}: ${anomaly.sentence}`),
    ...(report.note === undefined ? [] : [report.note]),
    ...report.faults.flatMap((fault) => fault.notes ?? []),
  ];
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escapeMarkup(title)}</title>
<style>${STYLE}</style>
</head>
<body>
<main>
<h1>${escapeMarkup(title)}</h1>
<p class="facts">${escapeMarkup(factsOf(report))}</p>
${(report.anomalies ?? []).map((anomaly) => evidence(report, anomaly)).join("\n")}
<h2>Verdict</h2>
${report.broken.map((line) => `<p class="broken">${escapeMarkup(line)}</p>`).join("\n") || `<p>${escapeMarkup(verdictOf(report))}</p>`}
${limitsOfPass(report)
  .map(([title, text]) => `<p><b>${title}:</b> ${escapeMarkup(text)}.</p>`)
  .join("\n")}
${tiles(report)}
<h2>Throughput</h2>
${plot(report)}
${downtimeTable(report)}
<h2>Faults</h2>
${faultTable(report)}
${notes.map((note) => `<p>${escapeMarkup(note)}</p>`).join("\n")}
${exitLogs(report)}
${failureTable(report)}
${comparisonTable(report)}
${lostTable(report)}
${badHistory(report)}
</main>
</body>
</html>
`;
}

function headlineOf(report: DrillReport): string {
  const { broken, noVerdict, anomalies: [anomaly] = [] } = report;
  if (broken.length > 0) return `a promise broke${anomaly ? ` (${anomalyLabel(anomaly)})` : ""}`;
  if (noVerdict !== undefined) return "no verdict";
  const scope = skippedOf(report).length === 0 ? "" : " under the faults that took effect";
  return `every promise held${scope}${failoversOf(report) > 0 ? "" : ", but no failover took place"}`;
}

function evidence(report: DrillReport, anomaly: Anomaly): string {
  const heading = `<h2>Anomaly: ${escapeMarkup(anomalyTitle(anomaly))}</h2><p class="broken">${escapeMarkup(anomaly.sentence)}</p>`;
  if (anomaly.operations.length === 0) return heading;
  const rows = evidenceRows(report, anomaly).map((cells, n) => [`T${n + 1}`, ...cells]);
  const notes = evidenceNotes(anomaly).map((note) => `<p>${note}</p>`);
  return `${heading}\n${timeline(anomaly, report.faults)}\n<div class="evidence">${table(["", ...EVIDENCE_HEAD], rows)}</div>${notes.join("")}${commandsOf(anomaly)}`;
}

function commandsOf({ operations }: Anomaly): string {
  const blocks = operations.flatMap(({ commands = [], member = "-" }, n) =>
    commands.length === 0 ? [] : [[`# T${n + 1}, at ${member}`, ...commands].join("\n")],
  );
  return blocks.length === 0
    ? ""
    : `\n<details><summary>The commands as they were sent</summary><pre>${escapeMarkup(blocks.join("\n\n"))}</pre></details>`;
}

const STYLE = `
:root { --ink: #1d2430; --soft: #5b6675; --paper: #ffffff; --card: #f4f6f8; --line: #d9dee4; --write: #2563c9; --read: #7aa7e8; --fail: #c93a3a; --fault: #b26a00; --lost: #9b2fae; }
@media (prefers-color-scheme: dark) {
  :root { --ink: #e7ebf0; --soft: #9aa6b4; --paper: #12161c; --card: #1b2129; --line: #323b46; --write: #6ea8ff; --read: #35598f; --fail: #ff7a7a; --fault: #f0b04a; --lost: #e08cf0; }
}
body { margin: 0; background: var(--paper); color: var(--ink); font: 15px/1.5 system-ui, sans-serif; }
main { max-width: 72rem; margin: 0 auto; padding: 2rem 1.25rem 4rem; }
h1 { font-size: 1.5rem; margin: 0; } h2 { font-size: 1.05rem; margin: 2rem 0 .5rem; }
.facts { color: var(--soft); margin: .25rem 0 1.25rem; }
.broken { border-left: 4px solid var(--fail); padding: .25rem .75rem; font-weight: 600; overflow-wrap: anywhere; }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(10rem, 1fr)); gap: .75rem; }
.tiles div { background: var(--card); border-radius: .5rem; padding: .75rem 1rem; }
.tiles dt { color: var(--soft); font-size: .85rem; } .tiles dd { margin: 0; font-size: 1.35rem; font-variant-numeric: tabular-nums; }
.scroll { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th, td { text-align: left; padding: .35rem .75rem .35rem 0; border-bottom: 1px solid var(--line); white-space: nowrap; }
.evidence td:nth-child(n + 5) { white-space: normal; overflow-wrap: anywhere; min-width: 8rem; } .evidence td { vertical-align: top; }
th { color: var(--soft); font-weight: 500; } pre { background: var(--card); padding: 1rem; overflow-x: auto; border-radius: .5rem; }
svg { width: 100%; min-width: 44rem; height: auto; display: block; background: var(--card); border-radius: .5rem; } svg text { fill: var(--soft); font-size: 11px; }
.timeline text { paint-order: stroke; stroke: var(--card); stroke-width: 4px; } .timeline .label { fill: var(--ink); font-size: 13px; }
.legend span { margin-right: 1rem; } .legend i { display: inline-block; width: .8em; height: .8em; margin-right: .35em; border-radius: 2px; }
`;

function factsOf({ cluster, startedAt, durationMs, clients, seed, mix }: DrillReport): string {
  const shares = Object.entries(mix).map(([name, share]) => `${name} ${share}`);
  return `${cluster}, ${startedAt}, ${(durationMs / 1000).toFixed(1)} s, ${clients} clients, seed ${seed}, mix ${shares.join(", ")}`;
}

function tiles(report: DrillReport): string {
  const { operations, outages } = tallyOf(report);
  const gapsMs = outages?.longest ? [outages.longest.durationMs] : report.downtime.map(({ maxMs }) => maxMs);
  const facts: readonly (readonly [string, string])[] = [
    ["Acknowledged writes", String(operations.writes)],
    ["Lost", lostCount(report)],
    ["Linearizable", linearizableText(report)],
    ["Longest without a write", gapsMs.length === 0 ? "-" : formatMs(Math.max(...gapsMs))],
  ];
  const cells = facts.map(
    ([name, value]) => `<div><dt>${escapeMarkup(name)}</dt><dd>${escapeMarkup(value)}</dd></div>`,
  );
  return `<dl class="tiles">${cells.join("")}</dl>`;
}

/** With fewer samples, the 99th percentile is just the longest. */
const MIN_P99_SAMPLES = 100;

/** Only for repeated faults: the table of faults has each single time. */
function downtimeTable({ downtime }: DrillReport): string {
  const rows = downtime
    .filter(({ count }) => count > 1)
    .map(({ fault, count, p50Ms, p99Ms, maxMs }) => [
      fault,
      String(count),
      ...[p50Ms, count < MIN_P99_SAMPLES ? undefined : p99Ms, maxMs].map(formatMs),
    ]);
  const head = ["Fault", "Times", "Median", "99th percentile", "Longest"];
  return rows.length === 0 ? "" : `<h2>Time without an acknowledged write</h2>${table(head, rows)}`;
}

function faultTable({ faults }: DrillReport): string {
  const head = ["At", "Fault", "What was done", "Detected", "Elected", "First write", "Downtime", "Recovered"];
  const cells = (fault: FaultReport): string[] => [
    `${(fault.atMs / 1000).toFixed(1)} s`,
    fault.fault,
    fault.how,
    ...faultTimes(fault),
  ];
  return table(head, faults.map(cells));
}

function comparisonTable({ comparison }: DrillReport): string {
  const rows = comparison?.members.map(({ name, state, detail }) => [name, state, detail]) ?? [];
  return rows.length === 0 ? "" : `<h2>The members' data in the end</h2>${table(["Member", "Data", "Detail"], rows)}`;
}

const MAX_LOST_ROWS = 200;

function lostTable(report: DrillReport): string {
  const { lostWrites = [] } = report;
  if (lostWrites.length === 0) return "";
  const rows = lostWrites.slice(0, MAX_LOST_ROWS).map((write) => lostCells(report, write));
  const more = lostWrites.length > rows.length ? `<p>The JSON report has all ${lostWrites.length}.</p>` : "";
  return `<h2>Lost writes</h2>${table(LOST_HEAD, rows)}${more}`;
}

const MAX_EXITS_SHOWN = 10;

function exitLogs({ exits = [] }: DrillReport): string {
  const blocks = exits.slice(0, MAX_EXITS_SHOWN).map((exit) => {
    const sentence = `${exitSentence(exit)}${exit.isAllowed ? " That is allowed." : ""}`;
    return `<p>${escapeMarkup(sentence)}</p><pre>${escapeMarkup(exit.log.join("\n"))}</pre>`;
  });
  const more = exits.length > blocks.length ? [`<p>The JSON report has ${exits.length - blocks.length} more.</p>`] : [];
  return blocks.length === 0 ? "" : ["<h2>Exits of containers</h2>", ...blocks, ...more].join("\n");
}

function failureTable(report: DrillReport): string {
  const rows = (report.failures ?? []).map((stretch) => failureCells(report, stretch));
  return rows.length === 0 ? "" : `<h2>Failed calls</h2>\n${table(FAILURES_HEAD, rows)}`;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const row = (texts: readonly string[], tag: string): string =>
    `<tr>${texts.map((text) => `<${tag}>${escapeMarkup(text)}</${tag}>`).join("")}</tr>`;
  return `<div class="scroll"><table>${row(head, "th")}${rows.map((cells) => row(cells, "td")).join("")}</table></div>`;
}

const badHistory = (report: DrillReport): string =>
  report.badHistory.length === 0
    ? ""
    : `<h2>The shortest history that nothing explains</h2><pre>${escapeMarkup(historyLines(report).join("\n").trim())}</pre>`;
