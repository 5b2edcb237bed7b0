import { type Block, hashTransactions } from "../primitives/block.ts";
import { inSlices } from "../time-slices.ts";

/** Reads a block and computes its txids in time slices. Otherwise their first use would block the event loop. */
export async function readHashedBlock<E>(
  source: { block(entry: E): Promise<Block | undefined> },
  entry: E,
): Promise<Block | undefined> {
  const block = await source.block(entry);
  if (block) await inSlices(hashTransactions(block));
  return block;
}
