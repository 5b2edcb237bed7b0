/** Checks whether a pod is a member, as far as this member's cluster knows. */
import type { Raft } from "@coracle/raft";
import type { MembershipStatus } from "./types.ts";

const BARRIER_TIMEOUT_MS = 1000;

/**
 * A pod that is told `removed` empties its disk. So the removal must be committed, and a majority must have confirmed
 * that there is nothing newer. Otherwise the next leader might undo it, and the disk might be one of the majority that
 * holds acknowledged writes.
 */
export async function membershipStatusOf(
  raft: Pick<Raft, "status" | "readBarrier">,
  id: string,
): Promise<MembershipStatus> {
  const isMember = (): boolean => {
    const { members, committed } = raft.status();
    return [...members, ...committed.members].some((member) => member.id === id);
  };
  if (isMember()) return "member";
  try {
    await raft.readBarrier(AbortSignal.timeout(BARRIER_TIMEOUT_MS));
    if (isMember()) return "member";
    return raft.status().committed.removed.includes(id) ? "removed" : "absent";
  } catch {
    return "unknown";
  }
}
