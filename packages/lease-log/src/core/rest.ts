/**
 * Lowers the tick rate of an idle member, since each tick wakes the process. A member is "at rest" if no tick would do
 * anything but send the next heartbeat, or notice the first missing one.
 */
import type { Leading, Node } from "./node.ts";
import type { CoreConfig, Instant } from "./types.ts";

type Timing = Pick<CoreConfig["timing"], "heartbeatMs">;

/**
 * While nothing is under way, heartbeats may come half as often, but not less often than this. A replica's data counts
 * as up to two heartbeats old, and users may allow replicas to answer reads only while it is fresh.
 */
const MAX_CALM_MS = 200;
/** Interval of heartbeats while nothing is under way. */
export const calmMs = ({ heartbeatMs }: Timing): number =>
  2 * heartbeatMs > MAX_CALM_MS ? heartbeatMs : 2 * heartbeatMs;
/** Whoever was heard within this time has missed no heartbeat. */
export const punctualMs = (timing: Timing): number => calmMs(timing) + timing.heartbeatMs / 2;
/** In heartbeats: the interval of a replica's ticks. Longer gaps would look as if the process got no CPU time (`HEARD`). */
const REPLICA_REST = 2;

/** How long the next tick may wait; 0 if ticks must come as often as they can. */
export function restMs(node: Node, at: Instant): number {
  // A term that was won begins with a tick.
  if (node.isWaitingToLead) return 0;
  if (node.leading) return isCalm(node, node.leading, at) ? leaderRestMs(node, node.leading, at) : 0;
  return isFollowing(node, at.now) ? REPLICA_REST * node.config.timing.heartbeatMs : 0;
}

/** Until the next heartbeat is due, or the term ends. */
function leaderRestMs({ config }: Node, { replicas }: Leading, { now, termLeftMs }: Instant): number {
  const sinceMs = [...replicas.values()].map(({ sentAt }) => now - sentAt);
  return Math.min(termLeftMs, calmMs(config.timing) - Math.max(0, ...sinceMs));
}

function isCalm({ config, commit, log }: Node, leading: Leading, { now, termLeftMs }: Instant): boolean {
  if (leading.handover || leading.joining || termLeftMs <= 0 || commit < log.last) return false;
  const recentMs = punctualMs(config.timing);
  return [...leading.replicas.values()].every(
    ({ state, heardAt, match, sentCommit }) =>
      state === "streaming" && now - heardAt < recentMs && match === log.last && sentCommit === commit,
  );
}

function isFollowing({ config, following, log, applied, isInstalling, isFull }: Node, now: number): boolean {
  if (!following || isInstalling || isFull || applied < log.last) return false;
  return now - following.heardAt < punctualMs(config.timing);
}
