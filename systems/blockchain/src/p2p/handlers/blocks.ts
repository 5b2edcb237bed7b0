/** Handles the blocks that peers send, and passes them to the chain. */
import type { BlockResult, Rejection } from "../../chain/types.ts";
import { messageOf } from "../../errors.ts";
import { type Block, blockHash, blockTotalSize } from "../../primitives/block.ts";
import { hashKey, hashText } from "../../primitives/hash.ts";
import type { Handler, NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import { preferCompact } from "./compact-serving.ts";
import { hasTooLittleWork, minWorkOf, onUnconnecting, requestHeaders, shouldPunish } from "./headers.ts";

/** Back-pressure: while this many blocks of a peer are being checked, its connection is not read. */
const MAX_PROCESSING_PER_PEER = 8;
/**
 * After a small block that we asked for, reading goes on until this many blocks of all peers are being checked. Decoding
 * many and then connecting them takes less CPU time than taking turns.
 */
const MAX_PROCESSING_SMALL = 64;
const SMALL_BLOCK_BYTES = 16_000;
/** A block with an unknown parent counts as this many unconnecting headers. */
const UNCONNECTING_BLOCK_WEIGHT = 5;

export const onBlock: Handler<{ readonly block: Block }> = (net, peer, { block }) => processBlock(net, peer, block);

/** Set `isRebuilt` for a block that was rebuilt from the mempool: if it is invalid, the peer may not be to blame. */
export async function processBlock(net: NetState, peer: Peer, block: Block, { isRebuilt = false } = {}): Promise<void> {
  const hash = blockHash(block.header);
  const key = hashKey(hash);
  const wasRequested = isRebuilt || net.downloads.isRequested(key);
  const isSmall = blockTotalSize(block) <= SMALL_BLOCK_BYTES;
  // A wrong copy from somebody else must not end the request to the peer that was asked.
  if (net.downloads.isRequestedFrom(key, peer.id)) net.downloads.received(key, peer.id, net.clock.now(), { isSmall });
  peer.knownInventory.add(key);
  if (peer.rebuilding?.entry.key === key) peer.rebuilding = undefined;
  if (!wasRequested && hasTooLittleWork(net, [block.header], minWorkOf(net))) {
    net.logger.debug("block without enough work", { hash: hashText(hash), id: peer.id });
    return;
  }
  if (net.processing.has(key) || net.chain.entry(hash)?.hasBlock) return net.schedule();
  net.processing.add(key);
  peer.blocksProcessing++;
  const added = net.chain
    .addBlock(block, { requested: wasRequested })
    .finally(() => {
      net.processing.delete(key);
      peer.blocksProcessing--;
    })
    .then((result) => onResult(net, peer, block, result, { wasRequested, isRebuilt }))
    .catch((error: unknown) => net.logger.error("a block could not be taken", { error, reason: messageOf(error) }));
  peer.lastBlockCheck = added;
  const mayReadOn = isSmall && wasRequested && net.processing.size < MAX_PROCESSING_SMALL;
  if (peer.blocksProcessing >= MAX_PROCESSING_PER_PEER && !mayReadOn) await added;
  else net.schedule();
}

interface BlockOrigin {
  readonly wasRequested: boolean;
  readonly isRebuilt: boolean;
}

function onResult(
  net: NetState,
  peer: Peer,
  block: Block,
  result: BlockResult,
  { wasRequested, isRebuilt }: BlockOrigin,
): void {
  if (!result.ok) {
    const { reason, detail } = result;
    net.logger.debug("block refused", { hash: hashText(blockHash(block.header)), reason, detail, id: peer.id });
  }
  if (result.ok) {
    // A rebuilt block is never held against the peer: peers may forward compact blocks before checking them (BIP 152).
    if (result.isNew && !isRebuilt) net.blockSources.set(result.entry.key, peer.id);
    if (net.downloads.isRequested(result.entry.key)) net.downloads.received(result.entry.key, peer.id, net.clock.now());
    peer.learnBest(result.entry);
    if (result.isNew) onNewBlock(net, peer);
  } else if (!isRebuilt && shouldPunish(peer, result))
    // Not for a rebuilt block, which a collision of short ids may also have made wrong.
    net.punish(peer, `${result.fault === "mutated" ? "Block mutated" : "block"}: ${result.reason}, ${result.detail}`);
  else if (result.fault === "unknown" && !peer.isClosed) {
    // If we asked for the block, a flood of headers may have made us forget its header. The sender is not to blame.
    if (wasRequested) requestHeaders(net, peer);
    else {
      net.logger.debug("block without a parent", { peer: peer.address, id: peer.id });
      onUnconnecting(net, peer, UNCONNECTING_BLOCK_WEIGHT);
    }
  }
  // The peer's copy is wrong. If the operator trusts the peer, it stays connected, but must not be asked again at once.
  const entry = !result.ok && result.fault === "mutated" && !isRebuilt && net.chain.entry(blockHash(block.header));
  if (entry) peer.lacks(entry, (of, height) => net.chain.ancestor(of, height));
  net.schedule();
}

function onNewBlock(net: NetState, peer: Peer): void {
  peer.lastBlockMs = net.clock.now();
  if (peer.isReady) preferCompact(net, peer);
}

/** Punishes the sender, if known, of a block that was stored unchecked and has now turned out invalid. */
export function onStoredBlockInvalid(
  net: NetState,
  key: string,
  { reason, detail }: Pick<Rejection, "reason" | "detail">,
): void {
  const peer = net.peers.get(net.blockSources.get(key) ?? Number.NaN);
  if (peer) net.punish(peer, `block: ${reason}, ${detail}`);
}
