/**
 * Compares this node's clock with those of its peers, as they told them when they connected. The clock is not
 * corrected, since peers may lie. But a node that is behind its peers refuses new blocks as being from the future, so
 * its operator must be warned.
 */
import type { Network } from "../consensus/params.ts";

/** Fewer peers can't outvote one that is wrong. */
const MIN_PEERS = 3;

export interface PeerClock {
  readonly isReady: boolean;
  /** How far the peer's clock was ahead of ours. */
  readonly timeOffsetSeconds: number;
}

/** The median offset of the peers; 0 if there are too few of them. */
export function clockOffset(peers: Iterable<PeerClock>): number {
  const offsets = [...peers].filter(({ isReady }) => isReady).map(({ timeOffsetSeconds }) => timeOffsetSeconds);
  if (offsets.length < MIN_PEERS) return 0;
  return offsets.sort((a, b) => a - b)[offsets.length >> 1] as number;
}

/** Undefined if the offset is less than half of how far a block's time may be ahead. */
export function clockWarning(peers: Iterable<PeerClock>, { maxFutureSeconds }: Network): string | undefined {
  const offset = clockOffset(peers);
  if (Math.abs(offset) <= maxFutureSeconds / 2) return undefined;
  const way = offset > 0 ? "behind" : "ahead of";
  const risk = offset > 0 ? "it may refuse new blocks" : "peers may refuse its blocks";
  return `This node's clock is ${Math.abs(offset)} s ${way} those of its peers, so that ${risk}. Set the clock.`;
}
