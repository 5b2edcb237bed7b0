/** Decides when a chain that is fetched anew may replace the damaged one. Pure. */
import type { PeerInfo } from "../../p2p/types.ts";
import type { LastTip } from "./last-tip.ts";

export type RepairPeer = Pick<PeerInfo, "isReady" | "startHeight" | "bestHeight" | "heightsInFlight">;

/** `waiting`: no peer has what is missing. They may be away, pruned, behind, or damaged themselves. */
export type RepairProgress = "waiting" | "fetching" | "complete";

/** `tip` is that of the new chain, and `lost` that of the damaged one, if it is known. */
export function repairProgress(tip: LastTip, lost: LastTip | undefined, peers: readonly RepairPeer[]): RepairProgress {
  // Only the next block counts: a pruned peer sends its newest ones, which lead nowhere.
  if (peers.some(({ heightsInFlight }) => heightsInFlight.includes(tip.height + 1))) return "fetching";
  // The note of the lost tip may lag, so it is not enough to reach that. And an empty chain is no copy of anything.
  const heights = peers
    .filter(({ isReady }) => isReady)
    .map((peer) => Math.max(peer.startHeight, peer.bestHeight ?? 0));
  const hasAllOfAPeer = heights.some((height) => height > 0 && height <= tip.height);
  const isAnyAhead = peers.some(({ bestHeight = 0 }) => bestHeight > tip.height);
  return hasAllOfAPeer && !isAnyAhead && tip.work >= (lost?.work ?? 0n) ? "complete" : "waiting";
}
