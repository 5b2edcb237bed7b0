/** The I/O side of syncing: `headerSync`, `downloads` and `requests` decide whom to ask, and this sends it. */
import type { ChainEntry } from "../chain/types.ts";
import { BlockchainError } from "../errors.ts";
import { hashFromKey } from "../primitives/hash.ts";
import { selectOutboundToEvict } from "./eviction.ts";
import { inventoryTypeFor, isAhead } from "./handlers/announced.ts";
import { requestHeaders } from "./handlers/headers.ts";
import type { NetState } from "./net-state.ts";
import type { Peer } from "./peer.ts";
import { isTooOldFor } from "./pruned.ts";
import { type BlockSource, DOWNLOAD_WINDOW, type WantedBlock } from "./sync/downloads.ts";
import { INVENTORY, SERVICES } from "./wire/types.ts";

export function sendDueRequests(net: NetState): void {
  try {
    fetchHeaders(net);
    fetchBlocks(net);
    fetchTransactions(net);
  } catch (error) {
    // Old headers come from the disk, which may be damaged or just being reopened. The next tick tries again.
    if (!(error instanceof BlockchainError)) throw error;
    net.logger.warn("nothing can be requested from peers now", { error });
  }
}

/** The heights of the blocks that were requested from the peer and have not arrived. */
export const heightsInFlight = ({ chain, downloads }: NetState, { id }: Peer): readonly number[] =>
  downloads.inFlightOf(id).flatMap((key) => chain.entry(hashFromKey(key))?.height ?? []);

/** Asks one peer for a block, whoever was asked for it before. Returns why that is not possible. */
export function fetchFrom(net: NetState, { key, hash }: ChainEntry, id: number): string | undefined {
  const peer = net.peers.get(id);
  if (!peer) return "Peer does not exist";
  if (!peer.isReady) return "Peer not fully connected";
  if (!((peer.version?.services ?? 0n) & SERVICES.witness)) return "Pre-SegWit peer";
  net.downloads.assign(key, id, net.clock.now());
  peer.send({ command: "getdata", items: [{ type: INVENTORY.witnessBlock, hash }] });
  return undefined;
}

/** Takes blocks away from stalled peers, so that others are asked. Disconnects peers that stall too often. */
export function handleStalledPeers(net: NetState): void {
  for (const peer of net.peers.values()) if (isBusy(peer)) net.downloads.extendTimeout(peer.id, net.clock.now());
  for (const { peer: id, keys, shouldDisconnect } of net.downloads.releaseTimedOut(net.clock.now())) {
    const peer = net.peers.get(id);
    if (peer === undefined) continue;
    net.logger.info("blocks are late", { peer: peer.address, blocks: keys.length });
    // Keep the peer if it is the only one.
    if (shouldDisconnect && hasOtherReadyPeer(net, peer))
      net.disconnect(peer, "it does not send the blocks that it announced");
  }
}

/** Disconnects an outbound peer if there are more than there are slots, but never one that has blocks for us. */
export function evictExtraOutbound(net: NetState, outbound: readonly Peer[], maxOutbound: number): void {
  if (outbound.length <= maxOutbound) return;
  const idle = outbound.filter((peer) => !isAhead(net, peer));
  const worst = selectOutboundToEvict(idle, net.clock.now());
  if (worst) net.disconnect(worst, "another takes its place");
}

/** A peer that has sent this much between two checks is not idle: its connection is slow or its blocks are large. */
const BUSY_BYTES = 100_000;

/** Whether the peer's blocks are arriving, or are here and waiting for this node. */
function isBusy(peer: Peer): boolean {
  if (peer.blocksProcessing === 0 && peer.bytesReceived - peer.bytesAtLastCheck < BUSY_BYTES) return false;
  peer.bytesAtLastCheck = peer.bytesReceived;
  return true;
}

function fetchHeaders(net: NetState): void {
  for (let step = net.headerSync.step(net.clock.now()); step; step = net.headerSync.step(net.clock.now())) {
    const peer = net.peers.get(step.peer);
    if (peer === undefined) net.headerSync.remove(step.peer);
    else if (step.kind === "ask") requestHeaders(net, peer);
    // Never disconnect an inbound peer for this: it takes no outbound slot, and some implementations do not answer
    // while they fetch the chain, perhaps from us.
    else if (!peer.isInbound && hasOtherReadyPeer(net, peer)) net.disconnect(peer, "it does not answer getheaders");
  }
}

const hasOtherReadyPeer = (net: NetState, { id }: Peer): boolean =>
  [...net.peers.values()].some((other) => other.id !== id && other.isReady);

/**
 * Fetches blocks towards the best header of every peer, not only towards the best of all. Otherwise a peer that
 * announces headers but withholds their blocks could keep this node from a chain whose blocks are available.
 */
function fetchBlocks(net: NetState): void {
  // Blocks that can't be stored would be fetched again and again.
  if (net.chain.state.kind !== "running") return;
  const peersAhead = [...net.peers.values()].filter((peer) => isAhead(net, peer));
  const ids = peersAhead.map(({ id }) => id);
  if (!net.downloads.hasFreeSlots(ids)) return;
  const targets = new Set(peersAhead.map(({ best }) => best as ChainEntry).sort((a, b) => (a.work > b.work ? -1 : 1)));
  for (const target of targets) {
    // Mostly the first few blocks fill all slots. The whole window is needed only if a peer lacks those.
    const few = net.downloads.inFlight + net.processing.size + net.downloads.roomOf(ids);
    const first = net.chain.missing(Math.min(few, DOWNLOAD_WINDOW), target);
    let round = requestBlocks(net, peersAhead, first);
    if (first.length === few && net.downloads.roomOf(ids) > 0)
      round = requestBlocks(net, peersAhead, net.chain.missing(DOWNLOAD_WINDOW, target));
    requestFromIdlePeer(net, round.next, round.sources);
  }
}

/** Spreads blocks over the peers. Returns the first that is not here yet, and who could deliver it. */
function requestBlocks(net: NetState, peers: readonly Peer[], missing: readonly ChainEntry[]) {
  const beingRebuilt = new Set(peers.map((peer) => peer.matchingCompactBlock));
  const wanted = missing.filter((entry) => !net.processing.has(entry.key) && !beingRebuilt.has(entry));
  const entries = new Map(wanted.map((entry) => [entry.key, entry]));
  const sources = peers.map(
    (peer): BlockSource => ({ peer: peer.id, has: ({ key }) => peerHasBlock(net, peer, entries.get(key)) }),
  );
  sendBlockRequests(net, net.downloads.plan(wanted, sources, net.clock.now()), entries);
  return { next: wanted[0], sources };
}

/** If peers are idle because the next block was requested from a slow one, requests it from them. */
function requestFromIdlePeer(net: NetState, next: WantedBlock | undefined, sources: readonly BlockSource[]): void {
  const isIdle = ({ peer, has }: BlockSource): boolean =>
    next !== undefined && net.downloads.inFlightOf(peer).length === 0 && has(next);
  // If blocks are still being checked here, this node is the slow one.
  if (
    next &&
    net.processing.size === 0 &&
    sources.some(isIdle) &&
    net.downloads.releaseContested(next.key, net.clock.now())
  )
    net.schedule();
}

function peerHasBlock(net: NetState, peer: Peer, entry: ChainEntry | undefined): boolean {
  if (entry === undefined || peer.best === undefined || isTooOldFor(peer, entry)) return false;
  return net.chain.ancestor(peer.best, entry.height) === entry;
}

function sendBlockRequests(
  net: NetState,
  plan: ReadonlyMap<number, readonly WantedBlock[]>,
  entries: ReadonlyMap<string, ChainEntry>,
): void {
  for (const [id, blocks] of plan) {
    const peer = net.peers.get(id);
    const items = blocks.flatMap(({ key }) => {
      const entry = entries.get(key);
      return peer && entry ? [{ type: inventoryTypeFor(net, peer, entry), hash: entry.hash }] : [];
    });
    peer?.send({ command: "getdata", items });
  }
}

function fetchTransactions(net: NetState): void {
  for (const [id, items] of net.requests.plan(net.clock.now())) {
    const peer = net.peers.get(id);
    if (peer?.isReady) peer.send({ command: "getdata", items: items.map(({ type, hash }) => ({ type, hash })) });
    else for (const { key } of items) net.requests.refused(key, id);
  }
}
