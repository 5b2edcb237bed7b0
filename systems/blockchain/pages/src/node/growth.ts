/** Calculates hash rates and block intervals from blocks, for the plots on the node's page. */
import type { BlockView } from "../../../src/web/views.ts";
import type { Point } from "../parts/plot.tsx";

/** A difficulty of 1 takes 2^32 hashes on average. */
const HASHES_PER_DIFFICULTY = 2 ** 32;
/** The number of intervals to average over, since a single one is too random to show the rate. */
const WINDOW = 10;

/** In ascending order, without genesis, which is much older than the next block. */
const ascending = (blocks: readonly BlockView[]): readonly BlockView[] =>
  blocks.filter(({ height }) => height > 0).sort((a, b) => a.height - b.height);

/**
 * Seconds between each block and the next. Clocks differ a little, so a block can be earlier than its parent; that
 * counts as 0.
 */
export const intervals = (blocks: readonly BlockView[]): Point[] =>
  ascending(blocks).flatMap((block, index, all) => {
    const before = all[index - 1];
    return before ? [{ height: block.height, value: Math.max(0, block.timestamp - before.timestamp) }] : [];
  });

/** Hashes per second, averaged over the last blocks. */
export const hashRates = (blocks: readonly BlockView[]): Point[] =>
  ascending(blocks).flatMap((block, index, all) => {
    const first = all[index - WINDOW];
    if (first === undefined) return [];
    const hashes = all
      .slice(index - WINDOW + 1, index + 1)
      .reduce((sum, { difficulty }) => sum + difficulty * HASHES_PER_DIFFICULTY, 0);
    return [{ height: block.height, value: hashes / Math.max(1, block.timestamp - first.timestamp) }];
  });
