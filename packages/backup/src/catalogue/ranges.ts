import { formatTime } from "@coracle/base";

/** Whole milliseconds since 1970. Both ends belong to it. */
export interface TimeRange {
  readonly fromMs: number;
  readonly toMs: number;
}

const MAX_NAMED = 8;

export const contains = ({ fromMs, toMs }: TimeRange, timeMs: number): boolean => fromMs <= timeMs && timeMs <= toMs;

/** The same moments in as few ranges as possible, in order. */
export function union(ranges: readonly TimeRange[]): TimeRange[] {
  const merged: { fromMs: number; toMs: number }[] = [];
  for (const { fromMs, toMs } of ranges.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = merged.at(-1);
    if (last && fromMs <= last.toMs + 1) last.toMs = Math.max(last.toMs, toMs);
    else if (fromMs <= toMs) merged.push({ fromMs, toMs });
  }
  return merged;
}

export function subtract(ranges: readonly TimeRange[], holes: readonly TimeRange[]): TimeRange[] {
  const around = (hole: TimeRange, { fromMs, toMs }: TimeRange) => [
    { fromMs, toMs: Math.min(toMs, hole.fromMs - 1) },
    { fromMs: Math.max(fromMs, hole.toMs + 1), toMs },
  ];
  return union(holes).reduce((rest, hole) => union(rest.flatMap((range) => around(hole, range))), union(ranges));
}

export const formatRange = ({ fromMs, toMs }: TimeRange): string =>
  fromMs === toMs ? formatTime(fromMs) : `${formatTime(fromMs)} to ${formatTime(toMs)}`;

export function formatRanges(ranges: readonly TimeRange[]): string {
  const texts = ranges.map(formatRange);
  const excess = texts.length - MAX_NAMED;
  if (excess > 0) texts.splice(1, excess, `${excess} more`);
  return texts.join(", ") || "nothing";
}
