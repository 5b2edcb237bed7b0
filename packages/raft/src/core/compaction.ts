/**
 * Log compaction: decides which entries may be dropped once a snapshot covers them.
 *
 * A member that is sent a snapshot needs the entries that follow it, and there are more of them the longer the transfer
 * takes. If the leader dropped them meanwhile, it would have to send its next snapshot, and so on for as long as
 * clients write. So a leader keeps what members that catch up still need, within the limits. Beyond those it gives a
 * member up, because one that is slower than the clients must not cost the leader its memory.
 */
import type { Node } from "./node.ts";
import type { Progress } from "./progress.ts";

/** Answers wait behind data on a slow link. So a member counts as away only after this many election timeouts. */
const ABSENCE_TIMEOUTS = 25;

export function compact(node: Node, wanted: number): void {
  const { log, config } = node;
  const index = Math.min(wanted, node.applyRequested);
  const isAffordable = (held: number): boolean =>
    index - held <= config.catchUpEntries && log.bytesBetween(held, index) <= config.catchUpBytes;
  const held = [...(node.leading?.peers.values() ?? [])]
    .map((peer) => neededAfter(node, peer))
    .filter((each) => each >= log.base.index && each < index && isAffordable(each));
  log.compactTo(Math.min(index, ...held));
}

/** The index after which the member needs the log. */
function neededAfter({ log, ticks, config }: Node, peer: Progress): number {
  if (peer.state === "snapshot") return peer.snapshotFrom;
  if (peer.isDown || ticks - peer.heardAt > ABSENCE_TIMEOUTS * config.electionTicks) return log.last;
  return peer.state === "probe" ? peer.next - 1 : peer.match;
}
