/**
 * Follows Bitcoin's blocks through reorganisations of any depth. The caller stores a `BlockLocator` together
 * with its results from the blocks, in one write. So it continues exactly there after a crash.
 *
 * ```ts
 * let locator = await startLocator(bitcoin, 800_000);
 * for (;;) {
 *   const step = await nextBlocks(bitcoin, locator);
 *   if (step.undoneAbove !== undefined) forgetAbove(step.undoneAbove);
 *   for (const block of step.blocks) take(block);
 *   locator = step.locator;
 * }
 * ```
 */
import { type Bytes, decodeRlp, encodeRlp, toInteger } from "@coracle/evm";
import { type BitcoinBlock, timeOf } from "./block.ts";
import type { Bitcoin, BlockRef } from "./client.ts";
import { BitcoinError } from "./errors.ts";

/**
 * A block locator: the last block that was returned, and earlier blocks at growing distances. The last entry is where
 * following began.
 */
export type BlockLocator = readonly [BlockRef, ...BlockRef[]];

export interface ChainUpdate {
  /** Forget all that was found above this height (-1: everything). It may come again in `blocks`. */
  readonly undoneAbove?: number;
  /** The next blocks, lowest first. Empty if there is nothing new. */
  readonly blocks: readonly BitcoinBlock[];
  readonly locator: BlockLocator;
}

export type BlockSource = Pick<Bitcoin, "tip" | "hashAt" | "block">;

/** Maximum number of blocks per step, since each may have 4 MB. */
const MAX_BLOCKS = 16;
/** `blockByBlock` aims to fetch this many bytes per step, estimated from the previous blocks' sizes. */
const STEP_BYTES = 1_000_000;
/** A locator lists every block up to this depth, and older ones sparsely. */
const DENSE_BLOCKS = 32;

/** Starts a locator whose first block will be at this height, or the next new block if the chain is shorter. */
export async function startLocator(bitcoin: BlockSource, height: number): Promise<BlockLocator> {
  const tip = await bitcoin.tip();
  const before = Math.min(Math.max(0, height - 1), tip.height);
  return [{ height: before, hash: (await bitcoin.hashAt(before)) ?? tip.hash }];
}

/**
 * The height of the first block from this time on, in seconds since 1970. The times of blocks are only roughly in order,
 * so leave a margin. The search begins at the tip, since old blocks may be pruned.
 */
export async function heightAt(bitcoin: BlockSource, time: number): Promise<number> {
  const isOlder = async (height: number): Promise<boolean> => {
    const hash = await bitcoin.hashAt(height);
    if (!hash) throw new BitcoinError("syncing", `The Bitcoin node no longer has a block at height ${height}.`);
    return height === 0 || timeOf(await bitcoin.block({ height, hash })) < time;
  };
  const { height: tipHeight, pruneHeight = 0 } = await bitcoin.tip();
  let older = tipHeight;
  let newer = older + 1;
  for (let step = 1; !(await isOlder(older)); step *= 2) {
    // A step must not leap into pruned blocks while the answer may lie above them.
    const lowest = older > pruneHeight ? pruneHeight : 0;
    [older, newer] = [Math.max(lowest, older - step), older];
  }
  while (newer - older > 1) {
    const middle = (older + newer) >> 1;
    if (await isOlder(middle)) older = middle;
    else newer = middle;
  }
  return newer;
}

export async function nextBlocks(
  bitcoin: BlockSource,
  locator: BlockLocator,
  maxBlocks = MAX_BLOCKS,
): Promise<ChainUpdate> {
  const tip = await bitcoin.tip();
  // A node that was down for a while may have only the first part of the known chain. That is not a reorganisation.
  if (locator.some(({ hash }) => hash === tip.hash) || (await isBehind(bitcoin, locator, tip)))
    return { blocks: [], locator };
  const activeLocator = await activePart(bitcoin, locator);
  const base = activeLocator ?? (await startLocator(bitcoin, (locator.at(-1) as BlockRef).height + 1));
  const blocks = await blocksAbove(bitcoin, base[0], Math.min(tip.height, base[0].height + maxBlocks));
  const undoneAbove = activeLocator === locator ? undefined : activeLocator ? activeLocator[0].height : -1;
  return { ...(undoneAbove !== undefined && { undoneAbove }), blocks, locator: blocks.reduce(extendLocator, base) };
}

/**
 * The active chain's blocks above `base` and up to the height `top`, lowest first. They are fetched from the top down:
 * each names the one before it, so a block costs one call, and all are at least as confirmed as the top one.
 */
async function blocksAbove(bitcoin: BlockSource, base: BlockRef, top: number): Promise<readonly BitcoinBlock[]> {
  const blocks: BitcoinBlock[] = [];
  let hash = top > base.height ? await bitcoin.hashAt(top) : undefined;
  for (let height = top; hash && height > base.height; height--) {
    const block = await bitcoin.block({ height, hash });
    blocks.unshift(block);
    hash = block.previous;
  }
  // The chain may change between two calls. The next step handles that.
  return hash === base.hash ? blocks : [];
}

/**
 * Yields the updates up to the tip, each with one block at most. Small blocks are fetched together, since every step
 * costs several calls besides those for its blocks.
 *
 * After each step it waits until the caller's `store` is on disk. Small blocks come faster than a disk commits, so the
 * writes of a long catch-up would pile up in memory.
 */
export async function* blockByBlock(
  bitcoin: BlockSource,
  start: BlockLocator,
  store?: { flush?(): Promise<void> },
): AsyncGenerator<ChainUpdate> {
  for (let locator = start, count = 1; ;) {
    const step = await nextBlocks(bitcoin, locator, count);
    const { undoneAbove, blocks } = step;
    if (undoneAbove === undefined && blocks.length === 0) return;
    if (undoneAbove !== undefined) {
      // Yield the rollback with the new branch's first block, so that callers never see a state between the two.
      const single = count === 1 ? step : await nextBlocks(bitcoin, locator, 1);
      locator = single.locator;
      yield single;
      continue;
    }
    for (const block of blocks) {
      locator = extendLocator(locator, block);
      yield { blocks: [block], locator };
    }
    await store?.flush?.();
    const largest = Math.max(...blocks.map(({ bytes }) => bytes.length));
    count = Math.min(MAX_BLOCKS, Math.ceil(STEP_BYTES / largest));
  }
}

/**
 * Whether the node merely lags: its tip is below the locator's, and it has the locator's nearest block below. A tip
 * below the whole locator counts as lag too, except on regtest, where the chain may have been reset.
 */
async function isBehind(
  bitcoin: BlockSource,
  locator: BlockLocator,
  tip: Awaited<ReturnType<BlockSource["tip"]>>,
): Promise<boolean> {
  if (tip.height < (locator.at(-1) as BlockRef).height) return tip.chain !== "regtest";
  const below = tip.height < locator[0].height && locator.find(({ height }) => height <= tip.height);
  return below ? (await bitcoin.hashAt(below.height)) === below.hash : false;
}

/** The part of the locator that is on the active chain. Undefined if there is none. */
async function activePart(bitcoin: BlockSource, locator: BlockLocator): Promise<BlockLocator | undefined> {
  for (const [index, { height, hash }] of locator.entries())
    if ((await bitcoin.hashAt(height)) === hash)
      return index === 0 ? locator : (locator.slice(index) as readonly BlockRef[] as BlockLocator);
  return undefined;
}

/** Adds a block and thins out older ones: keeps every fourth from 32 blocks deep, every eighth from 64, and so on. */
function extendLocator(locator: BlockLocator, { height, hash }: BlockRef): BlockLocator {
  const oldestIndex = locator.length - 1;
  const isKept = (blockRef: BlockRef, index: number) => {
    const age = height - blockRef.height;
    return index === oldestIndex || age < DENSE_BLOCKS || blockRef.height % 2 ** (Math.floor(Math.log2(age)) - 3) === 0;
  };
  return [{ height, hash }, ...locator.filter(isKept)];
}

export const encodeLocator = (locator: BlockLocator): Bytes =>
  encodeRlp(locator.map(({ height, hash }) => [height, Buffer.from(hash, "hex")]));

export function decodeLocator(bytes: Bytes): BlockLocator {
  const blockRefs = decodeRlp(bytes) as readonly (readonly [Bytes, Bytes])[];
  return blockRefs.map(([height, hash]) => ({
    height: Number(toInteger(height)),
    hash: Buffer.from(hash).toString("hex"),
  })) as readonly BlockRef[] as BlockLocator;
}

/** Wraps a block source so that it shows only blocks with this many confirmations. */
export function confirmed(bitcoin: BlockSource, confirmations: number): BlockSource {
  const unconfirmed = confirmations - 1;
  const lastHeight = async () => (await bitcoin.tip()).height - unconfirmed;
  return {
    block: (blockRef: BlockRef) => bitcoin.block(blockRef),
    async tip() {
      const tip = await bitcoin.tip();
      const height = Math.max(0, tip.height - unconfirmed);
      return { ...tip, height, hash: (await bitcoin.hashAt(height)) ?? tip.hash };
    },
    hashAt: async (height) => (height <= (await lastHeight()) || height === 0 ? bitcoin.hashAt(height) : undefined),
  };
}
