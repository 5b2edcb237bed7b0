/** Tells all members where the backup agent reads, so that it can go on at another one if its member fails. */
import type { RaftMember } from "@coracle/raft";

/** The request's method. Its payload is the index, in decimal. Earlier versions ignore it. */
export const KEEP_LOG = "keep-log";
const MIN_INTERVAL_MS = 500;

export function keepLogOnAllMembers(raft: RaftMember): (afterIndex: number) => void {
  let toldAt = -Infinity;
  return (afterIndex) => {
    raft.log.keepAfter(afterIndex);
    if (performance.now() - toldAt < MIN_INTERVAL_MS) return;
    toldAt = performance.now();
    const { id: self, members } = raft.status();
    for (const { id } of members)
      if (id !== self) raft.request(id, KEEP_LOG, Buffer.from(String(afterIndex))).catch(() => undefined);
  };
}
