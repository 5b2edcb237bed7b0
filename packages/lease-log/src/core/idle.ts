/**
 * Lowers the tick rate of an idle member, since each tick wakes the process. A member is idle if no tick would do
 * anything but send the next heartbeat, or notice the first missing one.
 */
import type { LeaderState, NodeState } from "./node.ts";
import type { CoreConfig, StepTime } from "./types.ts";

type Timing = Pick<CoreConfig["timing"], "heartbeatMs">;

/**
 * An idle primary doubles its heartbeat interval, unless that would exceed this. A replica's data counts as up to two
 * heartbeats old, and users may allow replicas to answer reads only while it is fresh.
 */
const MAX_IDLE_HEARTBEAT_MS = 200;
export const idleHeartbeatMs = ({ heartbeatMs }: Timing): number =>
  2 * heartbeatMs > MAX_IDLE_HEARTBEAT_MS ? heartbeatMs : 2 * heartbeatMs;
/** A member that was heard within this time has missed no heartbeat. */
export const maxHeartbeatGapMs = (timing: Timing): number => idleHeartbeatMs(timing) + timing.heartbeatMs / 2;
/** A replica's tick interval, in heartbeats. A gap above `RECENT_HEARTBEATS` would be taken for a process pause. */
const REPLICA_TICK_HEARTBEATS = 2;

/** How long the next tick may wait; 0 for the normal tick rate. */
export function tickDelayMs(node: NodeState, at: StepTime): number {
  // A term that was won begins with a tick.
  if (node.isWaitingToLead) return 0;
  if (node.leading) return isLeaderIdle(node, node.leading, at) ? leaderTickDelayMs(node, node.leading, at) : 0;
  return isFollowerIdle(node, at.now) ? REPLICA_TICK_HEARTBEATS * node.config.timing.heartbeatMs : 0;
}

/** Until the next heartbeat is due, or the term ends. */
function leaderTickDelayMs({ config }: NodeState, { replicas }: LeaderState, { now, termLeftMs }: StepTime): number {
  const sinceMs = [...replicas.values()].map(({ sentAt }) => now - sentAt);
  return Math.min(termLeftMs, idleHeartbeatMs(config.timing) - Math.max(0, ...sinceMs));
}

function isLeaderIdle(
  { config, commit, log }: NodeState,
  leading: LeaderState,
  { now, termLeftMs }: StepTime,
): boolean {
  if (leading.handover || leading.joining || termLeftMs <= 0 || commit < log.last) return false;
  const recentMs = maxHeartbeatGapMs(config.timing);
  return [...leading.replicas.values()].every(
    ({ state, heardAt, match, sentCommit }) =>
      state === "streaming" && now - heardAt < recentMs && match === log.last && sentCommit === commit,
  );
}

function isFollowerIdle({ config, following, log, applied, isInstalling, isFull }: NodeState, now: number): boolean {
  if (!following || isInstalling || isFull || applied < log.last) return false;
  return now - following.heardAt < maxHeartbeatGapMs(config.timing);
}
