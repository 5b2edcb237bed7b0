/** Navigates the header tree: block locators, fork points, and the blocks that are still missing. */
import { hashKey } from "../primitives/hash.ts";
import { isPruned } from "./prune/mode.ts";
import type { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";

const MAX_LOCATOR = 101;
/**
 * Blocks are fetched at most this far above the first missing one. This limits how many are stored out of order.
 */
const DOWNLOAD_WINDOW = 1024;

/** The hashes of the latest ten blocks, then of earlier ones at distances that double. */
export function locator(from: Entry): Buffer[] {
  const hashes: Buffer[] = [];
  let step = 1;
  for (let height = from.height; height > 0; height -= step) {
    hashes.push((from.ancestor(height) as Entry).hash);
    if (hashes.length >= 10) step *= 2;
  }
  return [...hashes, (from.ancestor(0) as Entry).hash];
}

/** Looks at no more hashes of a peer's locator than an honest one contains. */
export function findFork(tree: HeaderTree, hashes: readonly Buffer[]): Entry {
  for (const hash of hashes.slice(0, MAX_LOCATOR)) {
    const entry = tree.get(hashKey(hash));
    if (entry && tree.isActive(entry)) return entry;
    if (entry && entry.height > tree.tip.height && entry.ancestor(tree.tip.height) === tree.tip) return tree.tip;
  }
  return tree.genesis;
}

/** The ends of all branches: the active one first, then the others by work. */
export function tips(tree: HeaderTree): readonly Entry[] {
  const others = [...tree.leaves].filter((leaf) => leaf !== tree.tip);
  others.sort((a, b) => (a.work === b.work ? 0 : a.work > b.work ? -1 : 1));
  return [tree.tip, ...others];
}

/**
 * The height of the first block towards the target that is neither on the active branch nor linked to genesis. A long
 * branch is stored whole before the tip moves to it, so its own blocks count, not only the fork.
 */
function firstUnlinked(tree: HeaderTree, target: Entry): number {
  let [low, high] = [tree.fork(target).height + 1, target.height + 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((target.ancestor(middle) as Entry).chainTransactionCount > 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function missingBlocks(tree: HeaderTree, limit: number, target: Entry): Entry[] {
  const found: Entry[] = [];
  if (target.isInvalid) return found;
  const start = firstUnlinked(tree, target);
  const end = Math.min(target.height, start + DOWNLOAD_WINDOW - 1);
  // Entries point only to their parents. So walk down in parts, each as long as all before it, until there are enough.
  for (let from = start; from <= end && found.length < limit;) {
    const to = Math.min(end, from + Math.max(limit, from - start) - 1);
    const part: Entry[] = [];
    for (let at = target.ancestor(to); at && at.height >= from; at = at.parent)
      if (!at.hasBlock && !isPruned(at)) part.push(at);
    found.push(...part.reverse());
    from = to + 1;
  }
  return found.slice(0, limit);
}
