/**
 * Whether this node is still catching up. Pure: the caller passes the time.
 *
 * It is while a peer is known to be ahead. It also is while it knows headers whose blocks no peer has at the moment: a
 * node that was restarted with half of the chain is not up to date merely because its peers are away.
 *
 * But the blocks of such a branch may never have existed, or may be lost with the disk of the only node that had them.
 * So the node waits for them only for a limited time: see `TIMEOUT_MS`. As with Bitcoin Core's initial block download,
 * a node that was once up to date remembers this until it restarts. From then on, headers alone do not delay it while
 * it has peers.
 */
import type { ChainEntry, ChainView } from "../../chain/types.ts";

/** Being behind by this many blocks is the normal delay between a header and its block. */
const SYNCING_BLOCKS = 3;

const MINUTE_MS = 60_000;
/**
 * How long to wait for blocks that no peer has. Depends on whether this node was up to date since its start, and on
 * whether it has peers.
 */
const TIMEOUT_MS = {
  syncedBefore: { withPeers: 0, alone: 5 * MINUTE_MS },
  neverSynced: { withPeers: 5 * MINUTE_MS, alone: Number.POSITIVE_INFINITY },
} as const;

export interface SyncView {
  readonly chain: Pick<ChainView, "tip" | "bestHeader">;
  readonly peers: Iterable<{ readonly isReady: boolean; readonly best: ChainEntry | undefined }>;
}

type PeerAvailability = "withPeers" | "alone" | "peerAhead";

export class SyncProgress {
  #wasSynced = false;
  #availability: PeerAvailability = "alone";
  #sinceMs: number;

  constructor(nowMs: number) {
    this.#sinceMs = nowMs;
  }

  /** Call this regularly, and when the tip has moved. */
  update(view: SyncView, nowMs: number): void {
    const { tip, bestHeader } = view.chain;
    // Genesis does not count: until the first header arrives, it is always the best one.
    if (tip.height > 0 && tip.work >= bestHeader.work) this.#wasSynced = true;
    const availability = availabilityOf(view);
    if (availability === this.#availability) return;
    this.#availability = availability;
    this.#sinceMs = nowMs;
  }

  isSyncing(view: SyncView, nowMs: number): boolean {
    const availability = availabilityOf(view);
    if (availability === "peerAhead") return true;
    if (!isBehind(view.chain.tip, view.chain.bestHeader)) return false;
    const timeoutMs = TIMEOUT_MS[this.#wasSynced ? "syncedBefore" : "neverSynced"][availability];
    const waitedMs = availability === this.#availability ? nowMs - this.#sinceMs : 0;
    return waitedMs < timeoutMs;
  }
}

const isBehind = (tip: ChainEntry, { work, height }: ChainEntry): boolean =>
  work > tip.work && height > tip.height + SYNCING_BLOCKS;

function availabilityOf({ chain, peers }: SyncView): PeerAvailability {
  let availability: PeerAvailability = "alone";
  for (const { isReady, best } of peers) {
    if (!isReady) continue;
    if (best !== undefined && !best.isInvalid && isBehind(chain.tip, best)) return "peerAhead";
    availability = "withPeers";
  }
  return availability;
}
