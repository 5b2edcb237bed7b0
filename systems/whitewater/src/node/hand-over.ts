/** What a member does for its clients before it stops serving. */
import { inRolloutOrder } from "@coracle/base";
import { pause } from "@coracle/base/async";
import type { Raft, RaftStatus } from "@coracle/raft";

const HAND_OVER_MS = 3000;
/** Writes pause until the successor has caught up. */
const MAX_LAG_ENTRIES = 1000;

type Member = Pick<Raft, "status" | "transferLeadership">;

/** The id of a voter that keeps up, if possible one that a rollout has replaced already. */
export function successorOf({
  id,
  members,
  progress,
  commitIndex,
}: Pick<RaftStatus, "id" | "members" | "progress" | "commitIndex">): string | undefined {
  const keepUp = progress.filter(
    ({ isActive, state, matchIndex }) =>
      isActive && state === "replicate" && matchIndex >= commitIndex - MAX_LAG_ENTRIES,
  );
  const fit = members.filter((member) => !member.isLearner && keepUp.some((peer) => peer.id === member.id));
  const names = fit.map(({ name }) => name);
  const [best] = inRolloutOrder(members.find((member) => member.id === id)?.name ?? "", names);
  return fit.find(({ name }) => name === best)?.id;
}

/** Never rejects. If that member is refused, as a slow one is, Raft chooses. */
export async function handOverIfLeading(raft: Member): Promise<void> {
  const signal = AbortSignal.timeout(HAND_OVER_MS);
  for (const to of new Set([successorOf(raft.status()), undefined]))
    if (raft.status().role === "leader") await raft.transferLeadership(to, signal).catch(() => undefined);
}

/** Serves as a follower until Services have dropped this pod. It hands over first, in case it is killed meanwhile. */
export async function serveDuringLag(raft: Member, lagMs: number, signal: AbortSignal): Promise<void> {
  const { role, members } = raft.status();
  if (lagMs === 0 || role === "removed" || members.length < 2) return;
  await Promise.all([handOverIfLeading(raft), pause(lagMs, signal)]);
}
