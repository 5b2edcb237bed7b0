/** Reads the state of consensus for the node's interfaces: health checks, `eth_syncing`, and CometBFT's RPC. */
import type { SyncProgress } from "@coracle/evm";
import type { Consensus } from "../comet/source.ts";
import type { MezoNode } from "./open.ts";
import { lagOf, networkHeight, type SyncStatus } from "./sync-status.ts";

export function syncStatusOf({ bft }: Pick<MezoNode, "bft">): SyncStatus {
  const { height, time, peerHeights, arePeersDown } = bft.status();
  const isAlone = bft.chain.validators.members.length === 1;
  return { height, time, peerHeights: [...peerHeights.values()], isAlone, arePeersDown };
}

/**
 * Returns the progress for `eth_syncing`, or undefined if the node is up to date. `startingBlock` is the current block,
 * because nobody records where the synchronization began.
 */
export function progressOf(mezo: Pick<MezoNode, "bft">): SyncProgress | undefined {
  const syncStatus = syncStatusOf(mezo);
  const highest = networkHeight(syncStatus.peerHeights);
  if (highest <= syncStatus.height || lagOf(syncStatus, Date.now()) === undefined) return undefined;
  const currentBlock = BigInt(syncStatus.height);
  return { startingBlock: currentBlock, currentBlock, highestBlock: BigInt(highest) };
}

/** Answers the calls from the thread of CometBFT's RPC. */
export const consensusOf = ({ bft, node }: Pick<MezoNode, "bft" | "node">): Consensus => ({
  status: async () => {
    const { height, firstHeight, peerHeights } = bft.status();
    // Consensus deletes whole files, so it keeps blocks a while longer than the chain keeps their transactions.
    const { reader } = node.chain;
    const { oldest } = reader.heads();
    return {
      height,
      firstHeight: Math.max(firstHeight, Number((oldest && reader.header(oldest)?.number) ?? 0)),
      isCatchingUp: lagOf(syncStatusOf({ bft }), Date.now()) !== undefined,
      validators: bft.chain.validators,
      peers: [...peerHeights].map(([id, height]) => ({ id, height })),
    };
  },
  block: async (height) => {
    const stored = await bft.block(height);
    if (!stored) return undefined;
    const { block, commit, before } = stored;
    const { header, lastCommit, evidence, payload } = block;
    const { validators, lastValidators } = before;
    return { header, lastCommit, evidence, payloadBytes: payload.length, commit, validators, lastValidators };
  },
  state: async () => ({ ...bft.heightState, time: bft.chain.time, validators: bft.chain.validators }),
  waiting: async (limit) => {
    const { all: total, bytes } = node.pool.size;
    const transactions = limit > 0 ? node.pool.content().pending.slice(0, limit) : [];
    return { total, bytes, transactions: transactions.map(({ encoded }) => encoded) };
  },
});
