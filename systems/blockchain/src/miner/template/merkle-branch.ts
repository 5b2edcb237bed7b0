import { merkleParent } from "../../primitives/merkle.ts";
import { ITEMS_PER_STEP, type Steps } from "../../time-slices.ts";

/**
 * The coinbase's merkle branch: the hashes to combine with the first leaf to get the root, from the bottom up. `others`
 * are all leaves except the first.
 */
export function* merkleBranch(others: readonly Buffer[]): Steps<readonly Buffer[]> {
  const branch: Buffer[] = [];
  // The first node of each level is unknown and left out, so each list begins with that node's sibling.
  for (let level = others; level.length > 0;) {
    branch.push(level[0] as Buffer);
    const above: Buffer[] = [];
    for (let i = 1; i < level.length; i += 2) {
      above.push(merkleParent(level[i] as Buffer, level[i + 1] ?? (level[i] as Buffer)));
      if (above.length % ITEMS_PER_STEP === 0) yield;
    }
    level = above;
  }
  return branch;
}

export const rootOver = (first: Buffer, branch: readonly Buffer[]): Buffer => branch.reduce(merkleParent, first);
