/**
 * The adaptive failover timeout: how long a primary may be silent before a replica tries to replace it. On a busy
 * machine, a healthy primary is sometimes silent for a while. So the timeout is a multiple of the longest recent
 * silence that a primary recovered from. A replaced primary's silence counts only if it ends soon, as after a stall;
 * otherwise the failover was right.
 */
import type { NodeState } from "./node.ts";

/** A member counts as recently heard for this many heartbeats. This is also the minimum timeout. */
export const RECENT_HEARTBEATS = 3;
const MAX_TIMEOUT_HEARTBEATS = 50;
/** In heartbeats: if a replaced primary speaks again within this time, replacing it was a mistake. */
const STALL_HEARTBEATS = 16;
/** The timeout is the longest recent silence times this. */
const MARGIN = 1.5;
const HISTORY_MS = 600_000;

type SilenceState = Pick<NodeState, "config" | "silence" | "tickedAt" | "awakeSince" | "formerPrimary">;

/**
 * Since when this node has listened without a gap. A process that got no CPU time has missed what was said meanwhile,
 * and the primary may run on the same busy machine.
 */
export function listeningSince({ config, tickedAt, awakeSince }: SilenceState, now: number): number {
  return now - tickedAt > RECENT_HEARTBEATS * config.timing.heartbeatMs ? now : awakeSince;
}

/** Call this when the primary that was last heard at `heardAt` is heard again. */
export function recordSilence(node: SilenceState, heardAt: number, now: number): void {
  const ms = now - Math.max(heardAt, listeningSince(node, now));
  if (ms >= node.silence.ms || now - node.silence.at > HISTORY_MS) node.silence = { ms, at: now };
}

/** Call this on a message from a node that this one does not follow: it may be a replaced primary that is back. */
export function recordFormerPrimary(node: SilenceState, from: string, epoch: number, now: number): void {
  const { formerPrimary: former, config } = node;
  if (former?.leader !== from || former.epoch !== epoch) return;
  if (now - former.heardAt <= STALL_HEARTBEATS * config.timing.heartbeatMs) recordSilence(node, former.heardAt, now);
  node.formerPrimary = undefined;
}

export function failoverTimeoutMs({ config, silence }: SilenceState, now: number): number {
  const { heartbeatMs } = config.timing;
  const isExpired = now - silence.at > HISTORY_MS;
  const expectedMs = isExpired ? 0 : silence.ms * MARGIN;
  return Math.max(RECENT_HEARTBEATS * heartbeatMs, Math.min(expectedMs, MAX_TIMEOUT_HEARTBEATS * heartbeatMs));
}
