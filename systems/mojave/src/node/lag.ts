/**
 * Decides whether a node is in sync with its peers (sources), so that load balancers don't use an outdated one. If the
 * chain itself has stopped, all nodes count as in sync and continue to answer reads.
 */

export interface SyncStatus {
  readonly height: bigint;
  /** The time of the newest block, in milliseconds since 1970. */
  readonly time: number;
  /** The height of the newest block that any source has. Undefined if no source has given a valid answer. */
  readonly highest: bigint | undefined;
  /** How long there has been no valid answer. */
  readonly silentMs: number;
  /** Whether all sources are down. Then this node is not cut off from them. */
  readonly areSourcesDown: boolean;
  /** Whether a source has a block of the sequencers that does not fit this node's blocks. */
  readonly hasOtherBranch?: boolean;
}

/** A node whose newest block is older than this is late if its sources have newer ones. */
const LATE_MS = 5000;
/** A branch whose newest block is this old does not grow. An idle rollup has up to 25 s between its blocks. */
const STALLED_MS = 30_000;
/** A node that is this many blocks behind does not follow the chain, whatever the clocks say. */
const FAR_BEHIND = 20n;
const CUT_OFF_MS = 15_000;
const AFTER_RESTORE = "If a backup was restored, empty this node's folder";

/** Why the node does not follow its chain. Undefined if it does. `now` is in milliseconds since 1970. */
export function lagOf(status: SyncStatus, now: number): string | undefined {
  const { height, time, highest, silentMs, areSourcesDown, hasOtherBranch } = status;
  if (height === 0n) return "there is no block yet";
  const ageMs = now - time;
  const age = `block ${height} is ${Math.round(ageMs / 1000)} s old`;
  // Of two branches, the one that grows is the rollup.
  if (hasOtherBranch && (highest === undefined || ageMs > STALLED_MS))
    return `${age}, and the sequencers have signed another branch. ${AFTER_RESTORE}`;
  // A standby may lack the newest block, and one that lost its disk has none.
  if (highest && highest < height - 1n && ageMs > LATE_MS)
    return `${age}, and no source has more than ${highest} blocks. ${AFTER_RESTORE}`;
  const behind = (highest ?? 0n) - height;
  // Being one block behind is normal: it is on its way.
  if (behind >= FAR_BEHIND || (behind > 1n && ageMs > LATE_MS)) return `${age}, and there are ${behind} newer ones`;
  if (highest === undefined && !areSourcesDown && silentMs > CUT_OFF_MS)
    return `${age}, and no source has a valid answer`;
  return undefined;
}
