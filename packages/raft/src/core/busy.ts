/**
 * Tells a busy member from a dead one. While a member's event loop is blocked, as by a long garbage collection, its
 * worker thread tells the others. That only delays elections, so safety does not depend on it. A member that was
 * killed, paused or cut off sends no such signal, and is replaced after the normal timeout.
 */
import type { Node } from "./node.ts";

export function onPeerBusy(node: Node, id: string): void {
  const peer = node.leading?.peers.get(id);
  if (peer && !peer.isDown) peer.busyAt = node.ticks;
  // Bounded here too, because the signal has a connection of its own, which may work when the leader's does not.
  const isWithinStallLimit = node.ticks - node.leaderHeardAt < node.config.maxStallTicks;
  if (node.role === "follower" && node.leader === id && !node.hasLostLeader && isWithinStallLimit) node.elapsed = 0;
}
