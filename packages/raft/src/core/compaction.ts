/**
 * Log compaction: decides which entries may be dropped once a snapshot covers them.
 *
 * A member that is sent a snapshot needs the entries that follow it, and there are more of them the longer the transfer
 * takes. If the leader dropped them meanwhile, it would have to send its next snapshot, and so on for as long as
 * clients write. So a leader keeps what members that catch up still need, within the limits. Beyond those it compacts
 * anyway, so that a member slower than the clients can't exhaust the leader's memory.
 */
import type { Node } from "./node.ts";
import type { Progress } from "./progress.ts";

/** Election timeouts of silence after which no log is kept for a member. Many, as replies lag on a slow link. */
const ABSENCE_TIMEOUTS = 25;

export function compact(node: Node, snapshotIndex: number): void {
  const { log, config } = node;
  const index = Math.min(snapshotIndex, node.applyRequested);
  const isWithinLimits = (keptAfter: number): boolean =>
    index - keptAfter <= config.catchUpEntries && log.bytesBetween(keptAfter, index) <= config.catchUpBytes;
  const keptAfter = [...(node.leading?.peers.values() ?? [])]
    .map((peer) => neededAfter(node, peer))
    .filter((each) => each >= log.base.index && each < index && isWithinLimits(each));
  log.compactTo(Math.min(index, ...keptAfter));
}

/** The index after which the member needs the log. */
function neededAfter({ log, ticks, config }: Node, peer: Progress): number {
  if (peer.state === "snapshot") return peer.snapshotFrom;
  if (peer.isDown || ticks - peer.heardAt > ABSENCE_TIMEOUTS * config.electionTicks) return log.last;
  return peer.state === "probe" ? peer.next - 1 : peer.match;
}
