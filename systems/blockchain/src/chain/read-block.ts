import { type Block, hashTransactions } from "../primitives/block.ts";
import { inSlices } from "../time-slices.ts";

/** Reads a block and computes its transactions' ids in slices. Their first use would compute them all in one step. */
export async function readHashedBlock<E>(
  source: { block(entry: E): Promise<Block | undefined> },
  entry: E,
): Promise<Block | undefined> {
  const block = await source.block(entry);
  if (block) await inSlices(hashTransactions(block));
  return block;
}
