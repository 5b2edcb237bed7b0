/** What a node may prune, in the terms of Bitcoin Core's `-prune`. */
import { BlockchainError } from "../../errors.ts";
import type { ChainEntry, PruneMode } from "../types.ts";

/**
 * A pruned node keeps at least this many blocks below the tip: for reorganisations, and because it promises them to its
 * peers (BIP 159).
 */
export const BLOCKS_TO_KEEP = 288;

const MIB = 2 ** 20;
/** As in Bitcoin Core: room for 288 full blocks, their undo data, and some that are off the active branch. */
const MIN_TARGET_MIB = 550;

/** `prune` is 0 for off, 1 for manual, or the target in MiB. Throws `bad-config`. */
export function pruneMode(prune: number): PruneMode {
  if (prune === 0) return { kind: "off" };
  if (prune === 1) return { kind: "manual" };
  if (prune >= MIN_TARGET_MIB) return { kind: "automatic", targetBytes: prune * MIB };
  throw new BlockchainError(
    "bad-config",
    `PRUNE is ${prune}, but a node needs at least ${MIN_TARGET_MIB} MiB for its newest blocks. ` +
      "Set 0 to keep all blocks, 1 to prune only by pruneblockchain, or a larger number of MiB.",
  );
}

/** Whether the block was stored here and then pruned. Its header, size and number of transactions are still known. */
export const isPruned = ({ hasBlock, transactionCount }: ChainEntry): boolean => !hasBlock && transactionCount > 0;
