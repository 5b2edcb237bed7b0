/** Computes the dashboard's chart of a drill (a fault-injection run): operations and faults on one time axis. Pure. */
import type { Counts, DrillFaultRow } from "../../src/dashboard/protocol.ts";

export interface Size {
  readonly width: number;
  readonly height: number;
  /** Room for names on the left. */
  readonly left: number;
  /** Room above the plot for the markers: dots for each fault, its detection, the election and the first write. */
  readonly top: number;
  /** Room for the times below it. */
  readonly bottom: number;
}

export interface Tick {
  readonly at: number;
  readonly label: string;
}

export interface Mark {
  /** The marker's lane above the plot, as an index into `markLines`. */
  readonly line: number;
  readonly x: number;
  /** Only for faults. */
  readonly label?: string;
}

export interface ChartGeometry {
  /** Outlines of areas, for the attribute `d` of a path: writes, and reads on top of them. */
  readonly writes: string;
  readonly reads: string;
  /** Where operations failed. */
  readonly failures: readonly { readonly x: number; readonly width: number }[];
  /** From each fault to the first write after it. */
  readonly pauses: readonly { readonly x: number; readonly width: number }[];
  readonly marks: readonly Mark[];
  readonly times: readonly Tick[];
  readonly rates: readonly Tick[];
}

export const markLines = ["Fault", "Noticed", "Elected", "First write"] as const;

const SLICE_MS = 100;
/** While a drill runs, the axis is never shorter, so that it does not jump at the beginning. */
const MIN_MS = 20_000;
const PIXELS_PER_POINT = 2;
const PIXELS_PER_TIME = 70;
/** Possible distances between ticks of the time axis, in seconds. */
const tickSeconds = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1_800, 3_600];

export function geometryOf(
  seconds: readonly (readonly [string, readonly Counts[]])[],
  faults: readonly DrillFaultRow[],
  size: Size,
  isFinished = false,
): ChartGeometry {
  const slices = seconds.flatMap(([, counts]) => counts);
  const startMs = Number(seconds[0]?.[0] ?? 0) * 1_000;
  const lengthMs = Math.max(isFinished ? SLICE_MS : MIN_MS, slices.length * SLICE_MS);
  const width = size.width - size.left;
  const bottom = size.height - size.bottom;
  const x = (ms: number): number => round(size.left + ((ms - startMs) / lengthMs) * width);
  const points = downsample(slices, Math.max(1, Math.ceil(lengthMs / SLICE_MS / (width / PIXELS_PER_POINT))));
  const maxRate = roundUp(Math.max(1, ...points.map(({ reads, writes }) => reads + writes)));
  const y = (perSecond: number): number => round(bottom - (perSecond / maxRate) * (bottom - size.top));
  const xOf = ({ fromMs, toMs }: Point): number => x(startMs + (fromMs + toMs) / 2);
  const line = (value: (point: Point) => number): string[] => points.map((point) => `${xOf(point)},${y(value(point))}`);
  const writes = line((point) => point.writes);
  const totals = line((point) => point.reads + point.writes);
  const [from, to] = [points[0], points.at(-1)].map((point) => (point ? xOf(point) : size.left));
  return {
    writes: points.length === 0 ? "" : `M${from},${bottom}L${writes.join(" ")}L${to},${bottom}Z`,
    reads: points.length === 0 ? "" : `M${totals.join(" ")}L${writes.reverse().join(" ")}Z`,
    failures: points
      .filter(({ failures }) => failures > 0)
      .map(({ fromMs, toMs }) => spanOf(x(startMs + fromMs), x(startMs + toMs))),
    pauses: faults
      .filter(({ firstWriteMs }) => firstWriteMs !== undefined)
      .map(({ atMs, firstWriteMs = 0 }) => spanOf(x(atMs), x(atMs + firstWriteMs))),
    marks: faults.flatMap((fault) => marksOf(fault, x)),
    times: timesOf(startMs, lengthMs, width).map((ms) => ({ at: x(ms), label: timeText(ms) })),
    rates: [maxRate / 2, maxRate].map((rate) => ({ at: y(rate), label: rateText(rate) })),
  };
}

function marksOf(
  { fault, target, atMs, detectedMs, electedMs, firstWriteMs }: DrillFaultRow,
  x: (ms: number) => number,
): Mark[] {
  const laterMarks = [detectedMs, electedMs, firstWriteMs].flatMap((ms, n) =>
    ms === undefined ? [] : [{ line: n + 1, x: x(atMs + ms) }],
  );
  return [{ line: 0, x: x(atMs), label: `${fault} ${target}` }, ...laterMarks];
}

export interface Label {
  readonly label: string;
  /** Where its fault is. */
  readonly markX: number;
  readonly x: number;
  readonly anchor: "start" | "end";
  /** 0 is the lane of the faults, and higher rows are above it. */
  readonly row: number;
}

const LETTER_WIDTH = 6.6;
const GAP = 8;
const LABEL_ROWS = [0, 1, 2, 3, 4, 5];

/** Puts each fault's name beside it, in the lowest row that has room. A name is left out only if all rows are full. */
export function labelsOf(marks: readonly Mark[], { left, width }: Size): Label[] {
  const faults = marks.filter(({ label }) => label !== undefined);
  const taken = faults.map(({ x }) => ({ row: 0, from: x, to: x }));
  return faults.flatMap(({ x, label = "" }): Label[] => {
    const widthPx = label.length * LETTER_WIDTH + 2 * GAP;
    const sides = [
      { from: x, to: x + widthPx, x: x + GAP, anchor: "start" },
      { from: x - widthPx, to: x, x: x - GAP, anchor: "end" },
    ] as const;
    const place = LABEL_ROWS.flatMap((row) => sides.map((side) => ({ ...side, row }))).find(
      ({ row, from, to }) =>
        from >= left && to <= width && !taken.some((other) => other.row === row && other.from < to && from < other.to),
    );
    if (!place) return [];
    taken.push(place);
    return [{ label, markX: x, x: place.x, anchor: place.anchor, row: place.row }];
  });
}

interface Point {
  readonly fromMs: number;
  readonly toMs: number;
  /** Per second. */
  readonly reads: number;
  readonly writes: number;
  readonly failures: number;
}

/** Joins neighbouring slices, so that there are no more points than the screen can show. */
function downsample(slices: readonly Counts[], step: number): Point[] {
  const points: Point[] = [];
  for (let at = 0; at < slices.length; at += step) {
    const part = slices.slice(at, at + step);
    const rate = (n: 0 | 1 | 2): number =>
      (part.reduce((sum, counts) => sum + counts[n], 0) * 1_000) / (part.length * SLICE_MS);
    const [fromMs, toMs] = [at * SLICE_MS, (at + part.length) * SLICE_MS];
    points.push({ fromMs, toMs, reads: rate(0), writes: rate(1), failures: rate(2) });
  }
  return points;
}

const round = (value: number): number => Math.round(value * 10) / 10;

/** At least two pixels wide, so that short moments can be seen. */
const spanOf = (from: number, to: number) => ({ x: from, width: Math.max(2, round(to - from)) });

/** Rounds up to a number whose half is round, too. */
function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 4, 6, 8].find((digit) => digit * unit >= value) ?? 10) * unit;
}

function timesOf(startMs: number, lengthMs: number, width: number): number[] {
  const step = (tickSeconds.find((each) => (each * 1_000 * width) / lengthMs >= PIXELS_PER_TIME) ?? 7_200) * 1_000;
  const first = Math.ceil(startMs / step) * step;
  // No tick exactly at the end: its label would be cut off.
  return Array.from({ length: Math.ceil((startMs + lengthMs - first) / step) }, (_, n) => first + n * step);
}

const timeText = (ms: number): string => {
  const seconds = Math.round(ms / 1_000);
  return seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
};

const rateText = (rate: number): string => (rate >= 1_000 ? `${rate / 1_000}k/s` : `${rate}/s`);
