/** Decides which stored ranges of blocks a new backup can use, and which it replaces by a larger one. */
import { type BlockRange, parseRangeName } from "../format/block-range.ts";
import type { Base } from "./types.ts";

export interface RangeLimits {
  /** A range ends with the block that reaches this size. From half of it on, it is never merged. */
  readonly rangeBytes: number;
  readonly rangesPerMerge: number;
}

/** A range is held in memory, and is the most that an interrupted backup loses. Hourly ranges merge once a day. */
export const RANGE_LIMITS: RangeLimits = { rangeBytes: 32 << 20, rangesPerMerge: 24 };

export const rangesOf = ({ blocks }: Base): BlockRange[] =>
  (blocks?.ranges ?? []).flatMap((name) => parseRangeName(name) ?? []);

const sizeOfRanges = (ranges: readonly BlockRange[]): number =>
  ranges.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

/**
 * The longest ranges of the members' chain that end between these heights, oldest first, and perhaps with holes. Each
 * vouches for the one before it, so `isOnChain` is asked only for the newest, and below a hole.
 */
export async function chooseRanges(
  stored: readonly BlockRange[],
  { first, last }: Pick<BlockRange, "first" | "last">,
  isOnChain: (range: BlockRange) => Promise<boolean>,
): Promise<BlockRange[]> {
  const chosen: BlockRange[] = [];
  for (const range of stored.toSorted((a, b) => b.last - a.last || a.first - b.first)) {
    const next = chosen.at(-1);
    if (range.last < first || range.last > (next ? next.first - 1 : last)) continue;
    if (next?.first === range.last + 1 ? next.parent === range.hash : await isOnChain(range)) chosen.push(range);
  }
  return chosen.reverse();
}

/**
 * How many ranges stay when new blocks come. The blocks of the others are read again with those, into a range of `level`.
 * Levels carry like the digits of a counter, so there are few small ranges, and each block is in few ranges ever.
 */
export function planMerge(
  ranges: readonly BlockRange[],
  { rangeBytes, rangesPerMerge }: RangeLimits,
): { readonly kept: number; readonly level: number } {
  const settled = ranges.findLastIndex(({ sizeBytes }) => sizeBytes >= rangeBytes / 2) + 1;
  if (sizeOfRanges(ranges.slice(settled)) >= rangeBytes) return { kept: settled, level: 0 };
  for (let [kept, level] = [ranges.length, 0]; ; level++) {
    const start = Math.max(settled, ranges.slice(0, kept).findLastIndex((range) => range.level > level) + 1);
    if (kept - start + 1 < rangesPerMerge) return { kept, level };
    kept = start;
  }
}

/** Whether the ranges have every block from `first` to the one with this id, and all of one chain. */
export const isUnbroken = (ranges: readonly BlockRange[], first: number, hash: string): boolean =>
  (ranges[0]?.first ?? Infinity) <= first &&
  ranges.every((range, at) => {
    const next = ranges[at + 1];
    return next ? next.first === range.last + 1 && next.parent === range.hash : range.hash === hash;
  });
