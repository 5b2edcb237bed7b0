/** Sends compact blocks (BIP 152), and the transactions that a peer needs to complete them. */
import { randomBytes } from "node:crypto";
import { readHashedBlock } from "../../chain/read-block.ts";
import type { ChainEntry } from "../../chain/types.ts";
import { messageOf } from "../../errors.ts";
import { COMPACT_DEPTH, COMPACT_VERSION, compactBlock, TRANSACTIONS_DEPTH } from "../compact/compact-block.ts";
import type { Handler, NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import { isTooOldToServe } from "../pruned.ts";
import { encodePayload } from "../wire/messages.ts";
import type { Bodies } from "../wire/types.ts";

/**
 * The peer can send compact blocks, and says whether it wants new blocks announced in this form. Version 1 is ignored:
 * it has no witnesses.
 */
export const onSendCompact: Handler<Bodies["sendcmpct"]> = (_net, peer, { announce, version }) => {
  if (version !== COMPACT_VERSION) return;
  peer.servesCompact = true;
  peer.wantsCompact = announce;
};

function cachedPayloadOf({ chain, compactCache }: NetState, entry: ChainEntry): Promise<Buffer | undefined> {
  if (compactCache.latest?.entry !== entry) compactCache.latest = { entry, payload: encoded() };
  return compactCache.latest.payload;

  async function encoded(): Promise<Buffer | undefined> {
    const block = await readHashedBlock(chain, entry);
    const body = block && compactBlock(block, randomBytes(8).readBigUInt64LE());
    return body && encodePayload({ command: "cmpctblock", ...body });
  }
}

/**
 * Sends a compact block. Returns false if the block is not stored here, or so far below the tip that it should be sent
 * in full. Never rejects.
 */
export async function sendCompactBlock(net: NetState, peer: Peer, entry: ChainEntry): Promise<boolean> {
  if (entry.height < net.chain.tip.height - COMPACT_DEPTH) return false;
  try {
    const payload = await cachedPayloadOf(net, entry);
    if (payload) peer.sendRaw("cmpctblock", payload);
    return payload !== undefined;
  } catch (error) {
    net.logger.error("a block could not be announced", { error, reason: messageOf(error) });
    return false;
  }
}

export const onGetBlockTransactions: Handler<Bodies["getblocktxn"]> = async (net, peer, { hash, indexes }) => {
  const { chain } = net;
  const entry = chain.entry(hash);
  if (!entry?.hasBlock || entry.isInvalid) return;
  if (isTooOldToServe(net.services, chain, entry))
    return net.disconnect(peer, "it wants a block that a pruned node does not send");
  if (entry.height < chain.tip.height - TRANSACTIONS_DEPTH) {
    // An old block of another branch would show which branches this node has seen, and so which node it is.
    if (!chain.isActive(entry)) return;
    // Send the whole block. Otherwise a cheap request for a few transactions would make this node read and decode an
    // old block each time.
    const raw = await chain.rawBlock(entry);
    if (raw) peer.sendRaw("block", raw);
  } else {
    const block = await chain.block(entry);
    const transactions = indexes.flatMap((index) => block?.transactions[index] ?? []);
    if (block && transactions.length < indexes.length)
      return net.punish(peer, "getblocktxn with out-of-bounds tx indices");
    peer.send({ command: "blocktxn", hash, transactions });
  }
  // Wait until the peer has read the answer, so that nothing piles up for a peer that requests much and reads slowly.
  await peer.transport.drained();
};

/** How many peers push compact blocks to us (high-bandwidth mode): the latest that delivered a block first. */
const MAX_ANNOUNCING = 3;

/**
 * Called when the peer was the first to deliver a new block. Asks it to send the next ones at once as compact blocks.
 * If too many peers do so, tells the one that was chosen longest ago to stop.
 */
export function preferCompact(net: NetState, peer: Peer): void {
  // Without a mempool, a compact block would only cost a round trip.
  if (!peer.servesCompact || net.isSyncing || !net.takesTransactions) return;
  const announcers = [...net.peers.values()].filter(({ announcesCompactSinceMs: since }) => since !== undefined);
  if (peer.announcesCompactSinceMs === undefined) {
    if (announcers.length >= MAX_ANNOUNCING) dropOldestAnnouncer(announcers, peer);
    peer.send({ command: "sendcmpct", announce: true, version: COMPACT_VERSION });
  }
  peer.announcesCompactSinceMs = net.clock.now();
}

/**
 * Tells the peer that was chosen longest ago to stop announcing compact blocks. The only outbound one is never dropped
 * for an inbound one: an attacker can dial this node, but not choose whom it dials.
 */
function dropOldestAnnouncer(announcers: readonly Peer[], newAnnouncer: Peer): void {
  const outbound = announcers.filter(({ isInbound }) => !isInbound);
  const droppable =
    newAnnouncer.isInbound && outbound.length === 1 ? announcers.filter(({ isInbound }) => isInbound) : announcers;
  const since = ({ announcesCompactSinceMs = 0 }: Peer): number => announcesCompactSinceMs;
  const oldest = droppable.reduce((a, b) => (since(b) < since(a) ? b : a));
  oldest.announcesCompactSinceMs = undefined;
  oldest.send({ command: "sendcmpct", announce: false, version: COMPACT_VERSION });
}
