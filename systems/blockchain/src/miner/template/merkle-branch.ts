/**
 * The part of a merkle tree that does not depend on its first leaf. With it, a changed coinbase costs a dozen hashes
 * instead of thousands.
 */
import { sha256d } from "../../primitives/hash.ts";
import { ITEMS_PER_STEP, type Steps } from "../../turns.ts";

const join = (left: Buffer, right: Buffer): Buffer => sha256d(Buffer.concat([left, right]));

/**
 * The hashes that must be combined with the first leaf, from the leaves up. `others` are all leaves except the first.
 */
export function* merkleBranch(others: readonly Buffer[]): Steps<readonly Buffer[]> {
  const branch: Buffer[] = [];
  // The first node of each level is unknown and left out, so each list begins with that node's sibling.
  for (let level = others; level.length > 0; ) {
    branch.push(level[0] as Buffer);
    const above: Buffer[] = [];
    for (let i = 1; i < level.length; i += 2) {
      above.push(join(level[i] as Buffer, level[i + 1] ?? (level[i] as Buffer)));
      if (above.length % ITEMS_PER_STEP === 0) yield;
    }
    level = above;
  }
  return branch;
}

export const rootOver = (first: Buffer, branch: readonly Buffer[]): Buffer => branch.reduce(join, first);
