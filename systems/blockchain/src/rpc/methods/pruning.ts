/** `pruneblockchain`, and what `getblockchaininfo` says about pruning. */
import { BLOCKS_TO_KEEP } from "../../chain/prune/mode.ts";
import type { Chain } from "../../chain/types.ts";
import type { RpcMethod } from "../context.ts";
import { rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { param } from "../method.ts";

/** Larger numbers are times: they are too large for a height, and too small for the time of any block. */
const MAX_HEIGHT = 1_000_000_000;
/** The times of blocks may be wrong by this much. */
const TIME_WINDOW_SECONDS = 7200;

/** The part of `getblockchaininfo` about the disk. */
export async function pruningInfo(chain: Chain): Promise<object> {
  const { mode, last } = chain.pruning;
  return {
    size_on_disk: await chain.blockBytes(),
    pruned: mode.kind !== "off",
    ...(mode.kind !== "off" && {
      pruneheight: last === 0 ? 0 : last + 1,
      automatic_pruning: mode.kind === "automatic",
    }),
    ...(mode.kind === "automatic" && { prune_target_size: mode.targetBytes }),
  };
}

async function prune(chain: Chain, heightOrTime: number): Promise<number> {
  if (chain.pruning.mode.kind === "off")
    throw new RpcError("misc", "Cannot prune blocks because node is not in prune mode.");
  if (heightOrTime < 0) throw new RpcError("invalidParameter", "Negative block height.");
  const height = heightOrTime > MAX_HEIGHT ? heightSince(chain, heightOrTime - TIME_WINDOW_SECONDS) : heightOrTime;
  if (chain.tip.height <= BLOCKS_TO_KEEP) throw new RpcError("misc", "Blockchain is too short for pruning.");
  if (height > chain.tip.height)
    throw new RpcError("invalidParameter", "Blockchain is shorter than the attempted prune height.");
  await chain.prune(height);
  return chain.pruning.last;
}

/** The height of the first block with this time or a later one. */
function heightSince(chain: Chain, time: number): number {
  const height = chain.heightSince(time);
  if (height <= chain.tip.height) return height;
  throw new RpcError("invalidParameter", "Could not find block with at least the specified timestamp.");
}

export const pruningMethods: readonly RpcMethod[] = [
  rpc(
    "pruneblockchain",
    "Blockchain",
    "removes old blocks from the disk; the newest 288 stay",
    { height: param.integer("last block to remove, or a time in seconds since 1970") },
    ({ chain }, { height }) => prune(chain, height),
  ),
];
