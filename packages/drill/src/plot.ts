/**
 * Draws throughput over time as inline SVG: writes and reads stacked, failures and lost writes as ticks below, and each
 * fault as a band from its injection to the first write after it.
 */

import { escapeMarkup } from "./markup.ts";
import type { TimeSlice } from "./recorder.ts";
import { SLICE_MS } from "./recorder.ts";
import type { DrillReport } from "./report.ts";

const SIZE = { width: 1000, height: 320, left: 52, right: 24, top: 26, bottom: 44 } as const;
const MAX_POINTS = 600;
const GRID_LINES = 4;
/** Approximate width of a letter, and the space between two names. */
const LETTER_WIDTH = 6.2;
const LABEL_GAP = 8;
/** Plots shorter than this are labelled with tenths of seconds. */
const SHORT_MS = 60_000;

interface Scale {
  x(ms: number): string;
  y(perSecond: number): string;
}

export function plot({
  slices,
  faults,
  lostWrites = [],
}: Pick<DrillReport, "slices" | "faults" | "lostWrites">): string {
  const { points, widthMs } = downsample(slices);
  const perSecond = 1000 / widthMs;
  const maxRate = roundUp(Math.max(1, ...points.map(({ reads, writes }) => (reads + writes) * perSecond)));
  const endMs = Math.max(widthMs, points.length * widthMs);
  const scale = scaleOf(endMs, maxRate);
  const area = (value: (slice: TimeSlice) => number, colour: string): string => {
    const line = points.map((slice) => `${scale.x(slice.atMs + widthMs / 2)},${scale.y(value(slice) * perSecond)}`);
    return `<polygon fill="var(${colour})" points="${scale.x(0)},${scale.y(0)} ${line.join(" ")} ${scale.x(endMs)},${scale.y(0)}"/>`;
  };
  const lossTimesMs = new Set(lostWrites.map(({ acknowledgedAtMs: ms }) => ms - (ms % widthMs)).map(Math.round));
  const lostLegend =
    lossTimesMs.size === 0 ? "" : '<span><i style="background:var(--lost)"></i>acknowledged, and lost</span>';
  const labelled = faultsWithLabelSpace(scale, faults);
  return `<div class="scroll"><svg viewBox="0 0 ${SIZE.width} ${SIZE.height}" role="img" aria-label="operations per second over time">
${grid(scale, endMs, maxRate)}
${area(({ reads, writes }) => reads + writes, "--read")}
${area(({ writes }) => writes, "--write")}
${points
  .filter(({ failures }) => failures > 0)
  .map(({ atMs }) => tick(scale, atMs, widthMs, "fail"))
  .join("")}
${[...lossTimesMs].map((atMs) => tick(scale, atMs, widthMs, "lost")).join("")}
${faults.map((fault) => faultMarker(scale, fault, labelled.has(fault))).join("\n")}
</svg></div>
<p class="legend"><span><i style="background:var(--write)"></i>writes per second</span><span><i style="background:var(--read)"></i>reads per second</span><span><i style="background:var(--fail)"></i>failed operations</span><span><i style="background:var(--fault)"></i>fault, to the first write after it</span>${lostLegend}</p>`;
}

/** Rounds up to a number whose quarters are round, too. */
function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value));
  return ([1, 1.2, 1.6, 2, 2.4, 3.2, 4, 6, 8].find((digit) => digit * unit >= value) ?? 10) * unit;
}

function scaleOf(endMs: number, maxRate: number): Scale {
  const width = SIZE.width - SIZE.left - SIZE.right;
  const height = SIZE.height - SIZE.top - SIZE.bottom;
  return {
    x: (ms) => (SIZE.left + (ms / endMs) * width).toFixed(1),
    y: (value) => (SIZE.top + (1 - value / maxRate) * height).toFixed(1),
  };
}

/** Joins neighbouring slices until there are few enough for a screen. */
function downsample(slices: readonly TimeSlice[]): { points: TimeSlice[]; widthMs: number } {
  const step = Math.max(1, Math.ceil(slices.length / MAX_POINTS));
  const points: TimeSlice[] = [];
  for (let at = 0; at < slices.length; at += step) {
    const part = slices.slice(at, at + step);
    const sum = (field: "reads" | "writes" | "failures"): number =>
      part.reduce((total, slice) => total + slice[field], 0);
    points.push({ atMs: at * SLICE_MS, reads: sum("reads"), writes: sum("writes"), failures: sum("failures") });
  }
  return { points, widthMs: step * SLICE_MS };
}

function grid(scale: Scale, endMs: number, maxRate: number): string {
  const bottom = SIZE.height - SIZE.bottom;
  const rows = Array.from({ length: GRID_LINES + 1 }, (_, n) => {
    const value = (maxRate * n) / GRID_LINES;
    const y = scale.y(value);
    return `<line x1="${SIZE.left}" x2="${SIZE.width - SIZE.right}" y1="${y}" y2="${y}" stroke="var(--line)"/><text x="${SIZE.left - 6}" y="${y}" dy="4" text-anchor="end">${Math.round(value)}</text>`;
  });
  const columns = Array.from({ length: GRID_LINES + 1 }, (_, n) => {
    const at = (endMs * n) / GRID_LINES;
    return `<text x="${scale.x(at)}" y="${bottom + 30}" text-anchor="middle">${(at / 1000).toFixed(endMs < SHORT_MS ? 1 : 0)} s</text>`;
  });
  return [...rows, ...columns].join("");
}

function tick(scale: Scale, atMs: number, widthMs: number, kind: "fail" | "lost"): string {
  const y = SIZE.height - SIZE.bottom + (kind === "fail" ? 4 : 12);
  const width = Math.max(1.5, Number(scale.x(widthMs)) - Number(scale.x(0)));
  return `<rect x="${scale.x(atMs)}" y="${y}" width="${width.toFixed(1)}" height="6" fill="var(--${kind})"/>`;
}

type Fault = DrillReport["faults"][number];

/** The faults that get a label. One that would overlap the previous label only gets a tooltip. */
function faultsWithLabelSpace(scale: Scale, faults: readonly Fault[]): ReadonlySet<Fault> {
  const labelled = new Set<Fault>();
  let lastLabelEnd = 0;
  for (const fault of faults) {
    const halfWidth = (fault.fault.length * LETTER_WIDTH) / 2;
    const middle = Number(scale.x(fault.atMs));
    if (middle - halfWidth < lastLabelEnd) continue;
    labelled.add(fault);
    lastLabelEnd = middle + halfWidth + LABEL_GAP;
  }
  return labelled;
}

function faultMarker(scale: Scale, { atMs, fault, firstWriteMs = 0 }: Fault, hasLabel: boolean): string {
  const [x, end] = [scale.x(atMs), scale.x(atMs + firstWriteMs)];
  const height = SIZE.height - SIZE.bottom - SIZE.top;
  const name = hasLabel ? `<text x="${x}" y="${SIZE.top - 8}" text-anchor="middle">${escapeMarkup(fault)}</text>` : "";
  const band = `<rect x="${x}" y="${SIZE.top}" width="${(Number(end) - Number(x)).toFixed(1)}" height="${height}" fill="var(--fault)" opacity=".25"/>`;
  const tooltip = `<title>${escapeMarkup(fault)} at ${(atMs / 1000).toFixed(1)} s: ${Math.round(firstWriteMs)} ms to the first write</title>`;
  return `<g>${tooltip}${band}<line x1="${x}" x2="${x}" y1="${SIZE.top}" y2="${SIZE.height - SIZE.bottom}" stroke="var(--fault)"/>${name}</g>`;
}
