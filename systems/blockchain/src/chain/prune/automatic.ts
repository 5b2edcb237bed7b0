/** Automatic pruning: deletes the oldest blocks whenever the stored blocks exceed the target size. */
import type { Logger } from "@coracle/pod";
import type { Chain } from "../types.ts";
import { BLOCKS_TO_KEEP } from "./mode.ts";

/** The size is checked once per this many new blocks. */
const CHECK_EVERY_BLOCKS = 16;
/**
 * The share of the target that is freed at once, and by which the size must grow before the next attempt. Returning
 * space to the disk copies the kept blocks, so it should not happen after each new block.
 */
const SLACK_FRACTION = 1 / 10;

/**
 * Call this only after every user of old blocks has called `holdBlocks`. Returns a function that stops the pruning, and
 * resolves when none is under way.
 */
export function startPruning(chain: Chain, logger: Logger): () => Promise<void> {
  const { mode } = chain.pruning;
  if (mode.kind !== "automatic") return async () => undefined;
  const { targetBytes } = mode;
  /** The size that triggers pruning. It is above the target while the blocks that must stay exceed the target. */
  let limit = targetBytes;
  let nextHeight = 0;
  const stopping = new AbortController();
  let work = Promise.resolve();
  let isBusy = false;

  const check = async (): Promise<void> => {
    for (;;) {
      const before = await chain.blockBytes();
      if (before <= limit || stopping.signal.aborted) return;
      const { last } = chain.pruning;
      const atLeastBytes = before - (1 - SLACK_FRACTION) * targetBytes;
      await chain.prune(chain.tip.height - BLOCKS_TO_KEEP, { atLeastBytes, signal: stopping.signal });
      const prunedNothing = chain.pruning.last === last;
      limit = prunedNothing ? before + SLACK_FRACTION * targetBytes : targetBytes;
      if (!prunedNothing) logger.info("pruned blocks", { upTo: chain.pruning.last });
    }
  };
  const checkSoon = (): void => {
    if (isBusy || chain.tip.height < nextHeight) return;
    isBusy = true;
    nextHeight = chain.tip.height + CHECK_EVERY_BLOCKS;
    work = check()
      .catch((error: unknown) => logger.error("blocks can't be pruned", { error }))
      .finally(() => {
        isBusy = false;
      });
  };
  const stop = chain.onSettled(checkSoon);
  checkSoon();
  return () => {
    stop();
    stopping.abort();
    return work;
  };
}
