/** Requests the blocks that a peer has announced, and chooses between compact and full blocks. */
import type { ChainEntry } from "../../chain/types.ts";
import { isActiveAt } from "../../consensus/soft-forks.ts";
import type { NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import { INVENTORY, SERVICES } from "../wire/types.ts";

/** A branch with more missing blocks is not fetched directly, as in Bitcoin Core. */
const MAX_ANNOUNCED = 16;

/**
 * Fetches a branch that a peer has just announced, even though the peer announced one with more work earlier: it may
 * never deliver the blocks of that one.
 */
export function fetchAnnounced(net: NetState, peer: Peer, last: ChainEntry): void {
  const { chain, downloads, clock, processing } = net;
  if (last === peer.best || last.work < chain.tip.work || !isAhead(net, peer)) return;
  const missing: ChainEntry[] = [];
  for (let entry: ChainEntry | undefined = last; entry && !entry.hasBlock; entry = entry.parent) {
    if (entry.isInvalid || missing.length === MAX_ANNOUNCED) return;
    missing.unshift(entry);
  }
  const wanted = missing.filter(({ key }) => !processing.has(key) && !downloads.isRequested(key));
  for (const { key } of wanted) downloads.claim(key, peer.id, clock.now());
  const items = wanted.map((entry) => ({ type: inventoryTypeFor(net, peer, entry), hash: entry.hash }));
  if (items.length > 0) peer.send({ command: "getdata", items });
}

/**
 * Whether the peer has blocks that this node wants. A branch with as much work as the tip is fetched too: its next
 * block may make it the best one.
 */
export function isAhead({ chain, minimumWork }: NetState, { isReady, best, version }: Peer): boolean {
  if (!isReady || best === undefined || best.isInvalid || best.work < minimumWork) return false;
  // A block without its witnesses can't be checked.
  const hasWitnesses = ((version?.services ?? 0n) & SERVICES.witness) !== 0n;
  if (!hasWitnesses && isActiveAt(chain.network.softForks, "segwit", best.height)) return false;
  const { backgroundValidation } = chain.snapshot;
  if (backgroundValidation && chain.ancestor(best, backgroundValidation.base.height) === backgroundValidation.base)
    return true;
  return best.work > chain.tip.work || (best.work === chain.tip.work && !best.hasBlock);
}

/**
 * Asks for a compact block if it is the next after the tip, since the mempool probably has its transactions. This is
 * tried only once per peer; after that, the block is fetched in full.
 */
export function inventoryTypeFor(
  { chain, takesTransactions }: NetState,
  { servesCompact, compactTried, version }: Peer,
  { key, parent }: ChainEntry,
): number {
  const isCompact = takesTransactions && servesCompact && parent === chain.tip && !compactTried.has(key);
  if (isCompact) return INVENTORY.compactBlock;
  const hasWitnesses = ((version?.services ?? 0n) & SERVICES.witness) !== 0n;
  return hasWitnesses ? INVENTORY.witnessBlock : INVENTORY.block;
}
