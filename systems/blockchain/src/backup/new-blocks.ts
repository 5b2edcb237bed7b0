/**
 * Checks blocks without the chain before them, and so without their coins and scripts: each is what its hash stands for,
 * and the hashes lead to the tip that a node has validated. A restore and a trial restore validate everything.
 */
import type { PartialChain } from "@coracle/backup/archive";
import { checkBlock, checkWitness } from "../consensus/block-checks.ts";
import { readChain, refusedCopy } from "../copies/chain-stream.ts";
import { blockHash, decodeBlock } from "../primitives/block.ts";
import { hashText } from "../primitives/hash.ts";
import { hasWitness } from "../primitives/transaction.ts";

export function checkLoneBlock(bytes: Buffer): { readonly hash: string; readonly parent: string } {
  const block = decodeBlock(bytes);
  const failure = checkBlock(block) ?? checkWitness(block, block.transactions.some(hasWitness));
  if (failure) throw refusedCopy(`a block is invalid (${failure.reason})`);
  return { hash: hashText(blockHash(block.header)), parent: hashText(block.header.previous) };
}

/** `hashes` has those of the file's blocks, and of the one before them. */
export async function checkNewestBlocks({ after, open }: PartialChain) {
  const input = open();
  try {
    const { tip, blocks } = await readChain(input, after);
    const hashes = new Map<number, string>();
    let height = after;
    for await (const bytes of blocks) {
      const { hash, parent } = checkLoneBlock(bytes);
      if (parent !== (hashes.get(height) ?? parent))
        throw refusedCopy(`block ${height + 1} does not follow its parent`);
      hashes.set(height, parent).set(++height, hash);
    }
    if (hashes.get(tip.height) !== tip.hash) throw refusedCopy("its blocks do not lead to the hash that it names");
    return { ...tip, hashes };
  } finally {
    input.destroy();
  }
}
