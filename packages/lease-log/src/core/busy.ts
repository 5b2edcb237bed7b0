/**
 * Failure detection that tells a busy member from a dead one.
 *
 * While a member's event loop is blocked, its worker thread tells the others (the input `busy`). They then wait longer
 * before they replace it or remove it from the in-sync set, but no longer than `maxBusyMs` after they last heard from
 * its event loop. A member that is killed, paused or cut off is silent on both threads, and is not waited for.
 *
 * Safety does not depend on the signal: it extends no lease and acknowledges no entry. It only delays steps that are
 * safe at any time, so a lost, late or false signal costs time, never data.
 */
import type { ObservedLease } from "../types.ts";
import { listeningSince, RECENT_HEARTBEATS } from "./failover-timeout.ts";
import type { LeaderState, NodeState, Step } from "./node.ts";

/** How long one busy signal keeps replicas from taking the Lease: as long as a promise (promises.ts) lasts. */
const BUSY_SIGNAL_HEARTBEATS = 10;

interface LastContact {
  readonly heardAt: number;
  readonly busyAt: number;
}

export const lastAliveAt = ({ heardAt, busyAt }: LastContact): number => Math.max(heardAt, busyAt);

export function onBusy({ node, at }: Step, from: string): void {
  const member = node.following?.leader === from ? node.following : node.leading?.replicas.get(from);
  if (member && at.now - member.heardAt < node.config.timing.maxBusyMs) member.busyAt = at.now;
}

/** Whether the primary that this node follows has just said that it is busy. */
export function isPrimaryBusy({ following, config, endedEpoch }: NodeState, now: number): boolean {
  if (!following || following.epoch === endedEpoch) return false;
  return now - following.busyAt < BUSY_SIGNAL_HEARTBEATS * config.timing.heartbeatMs;
}

/**
 * Whether this may be a busy primary's Lease. A short Lease may have expired, because a busy primary does not renew it.
 * A node that was itself paused has not read the signals yet, so it waits for them first.
 */
export function isHeldByBusyPrimary(node: NodeState, observed: ObservedLease | undefined, now: number): boolean {
  const { following, config, endedEpoch } = node;
  if (!following || following.epoch === endedEpoch || observed?.holder !== following.leader) return false;
  const { heartbeatMs, maxBusyMs } = config.timing;
  const hasJustWoken = now - listeningSince(node, now) < RECENT_HEARTBEATS * heartbeatMs;
  return isPrimaryBusy(node, now) || (hasJustWoken && now - following.heardAt < maxBusyMs);
}

/**
 * Runs before each step. A long gap since the last tick means that this process was busy or got no CPU time. It has
 * read nothing meanwhile, so a primary does not hold that time against its replicas or its disk.
 */
export function compensateForPause({ node, at }: Step): void {
  const { heartbeatMs } = node.config.timing;
  if (at.now - node.tickedAt <= RECENT_HEARTBEATS * heartbeatMs) return;
  // A little of each gap counts, so that a primary that is always busy still removes a dead replica.
  const lostMs = at.now - Math.max(node.tickedAt, node.awakeSince) - heartbeatMs / 2;
  node.awakeSince = at.now;
  if (node.leading && lostMs > 0) postponeTimeouts(node, node.leading, lostMs, at.now);
}

/** Promises and the Lease's term are not extended: they expire by the clock, even while this process is paused. */
function postponeTimeouts(node: NodeState, { replicas }: LeaderState, lostMs: number, now: number): void {
  const postponed = (time: number): number => Math.min(now, time + lostMs);
  node.progressAt = postponed(node.progressAt);
  for (const replica of replicas.values()) {
    replica.heardAt = postponed(replica.heardAt);
    replica.busyAt = postponed(replica.busyAt);
    replica.probedAt = postponed(replica.probedAt);
    replica.progressAt = postponed(replica.progressAt);
    replica.advancedAt = postponed(Math.max(replica.advancedAt, replica.behindSince ?? -Infinity));
  }
}
