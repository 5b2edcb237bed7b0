/**
 * Draws an anomaly's operations as inline SVG: a bar for each, from its call to its answer, and the faults among them.
 * Events are spaced evenly, because their order is the proof, and to scale a call of 1 ms would vanish beside a minute.
 */
import type { Anomaly, RecordedOperation } from "./anomalies/anomaly.ts";
import { isAnswered } from "./anomalies/order.ts";
import { answerText, podOf, requestText } from "./anomalies/words.ts";
import { faultText } from "./coverage.ts";
import { secondsText } from "./evidence.ts";
import type { FaultReport } from "./faults/types.ts";
import { escapeMarkup } from "./markup.ts";
import { suspectsOf } from "./suspects.ts";

const SIZE = { width: 1000, left: 200, right: 110, top: 44, row: 44, bottom: 26, bar: 10 } as const;
const MAX_FAULTS = 4;

type Scale = (atMs: number) => number;

export function timeline(anomaly: Anomaly, allFaults: readonly FaultReport[]): string {
  const { operations, sentence } = anomaly;
  const events = operations.flatMap(({ calledAt, returnedAt }) => [calledAt, returnedAt]).filter(Number.isFinite);
  const suspects = suspectsOf(anomaly, allFaults);
  const around = faultsAround(allFaults, Math.min(...events), Math.max(...events));
  const faults = [...new Set([...suspects, ...around])].slice(0, MAX_FAULTS).sort((a, b) => a.atMs - b.atMs);
  const others = around.filter((fault) => !faults.includes(fault)).map(faultText);
  const more = others.length > 0 ? `\n<p class="facts">Not drawn: ${escapeMarkup(others.join(", "))}.</p>` : "";
  const times = [...new Set([...events, ...faults.map(({ atMs }) => atMs)])].sort((a, b) => a - b);
  const step = (SIZE.width - SIZE.left - SIZE.right) / Math.max(1, times.length - 1);
  const x: Scale = (atMs) => (Number.isFinite(atMs) ? Math.round(SIZE.left + times.indexOf(atMs) * step) : SIZE.width);
  const bottom = SIZE.top + operations.length * SIZE.row;
  const mark = (atMs: number, colour: string, y: number, label: string): string =>
    `<line x1="${x(atMs)}" x2="${x(atMs)}" y1="${Math.min(SIZE.top, y + 4)}" y2="${bottom}" stroke="var(${colour})"/><text x="${x(atMs)}" y="${y}" text-anchor="middle">${escapeMarkup(label)}</text>`;
  return `<div class="scroll"><svg class="timeline" viewBox="0 0 ${SIZE.width} ${bottom + SIZE.bottom}" role="img" aria-label="${escapeMarkup(sentence)}">
<text x="12" y="${bottom + 16}">in order, not to scale</text>
${times.map((atMs) => mark(atMs, "--line", bottom + 16, secondsText(atMs))).join("")}
${faults.map((fault, n) => mark(fault.atMs, "--fault", n % 2 ? 18 : 32, faultText(fault))).join("")}
${operations.map((operation, n) => bar(x, operation, n, n === operations.length - 1)).join("\n")}
</svg></div>${more}`;
}

/** The last fault before `fromMs`, which may still be in force, and those until `toMs`. */
function faultsAround(faults: readonly FaultReport[], fromMs: number, toMs: number): FaultReport[] {
  const first = Math.max(
    0,
    faults.findLastIndex(({ atMs }) => atMs <= fromMs),
  );
  return faults.slice(first).filter(({ atMs }) => atMs <= toMs);
}

function bar(x: Scale, operation: RecordedOperation, row: number, isViolation: boolean): string {
  const [from, to, y] = [x(operation.calledAt), x(operation.returnedAt), SIZE.top + (row + 0.5) * SIZE.row];
  const label = escapeMarkup(`${requestText(operation)} → ${answerText(operation)}`);
  return [
    `<text class="label" x="12" y="${y + SIZE.bar}">${escapeMarkup(podOf(operation))}</text>`,
    `<rect x="${from}" y="${y}" width="${Math.max(2, to - from)}" height="${SIZE.bar}" rx="3" fill="var(${isViolation ? "--fail" : "--write"})" opacity="${isAnswered(operation) ? 1 : 0.35}"/>`,
    `<text class="label" x="${(from + to) / 2}" y="${y - 6}" text-anchor="middle">${label}</text>`,
  ].join("");
}
