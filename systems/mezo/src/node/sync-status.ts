/** Determines whether a node is up to date, from the age of its newest block and the heights of its peers. */

export interface SyncStatus {
  readonly height: number;
  /** Time of the newest block, in milliseconds since 1970. */
  readonly time: number;
  /** The height that each connected peer reports. */
  readonly peerHeights: readonly number[];
  /** Whether this node decides alone, so that it needs no peers. */
  readonly isAlone: boolean;
  /**
   * Whether nobody listens at the peers' addresses. This node is then not cut off, but the only one that can answer.
   */
  readonly arePeersDown: boolean;
}

/** A block older than this is late, because blocks come every few seconds. */
const LATE_MS = 15_000;
/** How long a node may have no peers before it counts as cut off. */
const CUT_OFF_MS = 60_000;
/** With this many missing blocks a node is not up to date, however new its last block is. */
const FAR_BEHIND = 50;

/**
 * Returns the height that the network has reached. Less than a third of the peers may report wrong heights, and these
 * must not take this node out of service.
 */
export const networkHeight = (peerHeights: readonly number[]): number =>
  peerHeights.toSorted((a, b) => b - a)[Math.floor(peerHeights.length / 3)] ?? 0;

/**
 * Returns why the node is not up to date, or undefined if it is. If the whole chain has stopped, all its nodes are up
 * to date and still answer reads.
 */
export function lagOf(
  { height, time, peerHeights, isAlone, arePeersDown }: SyncStatus,
  now: number,
): string | undefined {
  const ageMs = now - time;
  const age = `block ${height} is ${Math.round(ageMs / 1000)} s old`;
  const behind = networkHeight(peerHeights) - height;
  // Being one block behind is normal, because a block is always on its way.
  if (behind >= FAR_BEHIND || (behind > 1 && ageMs > LATE_MS)) return `${age}, and others are ${behind} blocks ahead`;
  if (height === 0) return "there is no block yet";
  const isCutOff = peerHeights.length === 0 && !isAlone && !arePeersDown;
  if (isCutOff && ageMs > CUT_OFF_MS) return `${age}, and no other node is connected`;
  return undefined;
}
