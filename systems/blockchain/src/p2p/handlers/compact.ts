/**
 * Receives compact blocks (BIP 152, version 2). Most transactions of a new block are already in the mempool, and the
 * others are requested. If anything goes wrong, the block is fetched in full, as if only its header had been announced.
 */
import type { ChainEntry } from "../../chain/types.ts";
import { txMerkleRoot } from "../../primitives/merkle.ts";
import type { Transaction } from "../../primitives/transaction.ts";
import { inSlices } from "../../time-slices.ts";
import { Reconstruction } from "../compact/compact-block.ts";
import type { Handler, NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import type { Bodies, CompactBlockBody } from "../wire/types.ts";
import { processBlock } from "./blocks.ts";
import { hasTooLittleWork, isUnconnecting, minWorkOf, onUnconnectingCompact, processHeaders } from "./headers.ts";

/** The mempool is useful only for blocks up to this far above the tip. */
const MAX_ABOVE_TIP = 2;

export const onCompactBlock: Handler<CompactBlockBody> = async (net, peer, body) => {
  const headers = [body.header];
  if (isUnconnecting(net, headers)) return onUnconnectingCompact(net, peer);
  if (hasTooLittleWork(net, headers, minWorkOf(net)))
    return net.logger.debug("compact block without enough work", { id: peer.id });
  const entry = await processHeaders(net, peer, headers, { isCompact: true });
  if (entry === undefined || peer.isClosed) return;
  peer.knownInventory.add(entry.key);
  if (isWanted(net, entry) && peer.compactTried.add(entry.key)) await rebuild(net, peer, entry, body);
  else net.downloads.refused(entry.key, peer.id);
  net.schedule();
};

const isWanted = ({ chain, processing }: NetState, entry: ChainEntry): boolean =>
  !entry.hasBlock &&
  !entry.isInvalid &&
  !processing.has(entry.key) &&
  entry.work > chain.tip.work &&
  entry.height <= chain.tip.height + MAX_ABOVE_TIP;

async function rebuild(net: NetState, peer: Peer, entry: ChainEntry, body: CompactBlockBody): Promise<void> {
  peer.matchingCompactBlock = entry;
  const reconstruction = await inSlices(Reconstruction.begin(body, net.mempool.entries()));
  peer.matchingCompactBlock = undefined;
  if (reconstruction === "malformed") return net.punish(peer, "cmpctblock: places that are not its own");
  if (peer.isClosed) return;
  if (reconstruction === "ambiguous" || !isWanted(net, entry)) return net.downloads.refused(entry.key, peer.id);
  const { missing } = reconstruction;
  if (missing.length === 0) return complete(net, peer, entry, reconstruction);
  // Fetch this one in full. If it replaced the earlier one, the peer's answer for that would be ignored.
  if (peer.rebuilding && isWanted(net, peer.rebuilding.entry)) return net.downloads.refused(entry.key, peer.id);
  if (!net.downloads.claim(entry.key, peer.id, net.clock.now()) && !mayRequestInParallel(net, peer, entry)) return;
  peer.rebuilding = { entry, reconstruction };
  peer.send({ command: "getblocktxn", hash: entry.hash, indexes: missing });
}

/** How many peers may be asked for one block's missing transactions at a time. */
const MAX_PARALLEL_REQUESTS = 3;

/**
 * Whether to ask this peer too, although another was asked first: that one may be slow on purpose. Only high-bandwidth
 * peers are asked. The last slot is reserved for an outbound peer, unless one was asked already.
 */
function mayRequestInParallel({ peers }: NetState, peer: Peer, entry: ChainEntry): boolean {
  if (peer.announcesCompactSinceMs === undefined) return false;
  const asked = [...peers.values()].filter(({ rebuilding }) => rebuilding?.entry === entry);
  const hasOutbound = !peer.isInbound || asked.some(({ isInbound }) => !isInbound);
  return asked.length < (hasOutbound ? MAX_PARALLEL_REQUESTS : MAX_PARALLEL_REQUESTS - 1);
}

export const onBlockTransactions: Handler<Bodies["blocktxn"]> = async (net, peer, { hash, transactions }) => {
  const { rebuilding } = peer;
  if (!rebuilding?.entry.hash.equals(hash)) return;
  peer.rebuilding = undefined;
  const { entry, reconstruction } = rebuilding;
  if (reconstruction.missing.length !== transactions.length)
    return net.punish(peer, "blocktxn: not the transactions that were asked for");
  await complete(net, peer, entry, reconstruction, transactions);
  net.schedule();
};

async function complete(
  net: NetState,
  peer: Peer,
  entry: ChainEntry,
  reconstruction: Reconstruction,
  rest: readonly Transaction[] = [],
): Promise<void> {
  const block = reconstruction.complete(rest);
  // A transaction in the mempool may have the same short id as a different one in the block.
  const matchesMerkleRoot = block && txMerkleRoot(block.transactions).root.equals(block.header.merkleRoot);
  if (matchesMerkleRoot) await processBlock(net, peer, block, { isRebuilt: true });
  else net.downloads.refused(entry.key, peer.id);
}
