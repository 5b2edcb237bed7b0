/**
 * How the leader makes each other member's log equal to its own (section 5.3, with its fast back-off; thesis 10.2.1 for
 * pipelining).
 */

import { assert } from "../errors.ts";
import { sizeOf } from "./log.ts";
import type { AppendReject } from "./messages.ts";
import { isRecentlyActive, type LeaderState, type Step, send } from "./node.ts";
import type { Progress } from "./progress.ts";

export function replicateToAll(step: Step, leading: LeaderState, mayBeEmpty: boolean): void {
  for (const [id, peer] of leading.peers) replicate(step, leading, id, peer, mayBeEmpty);
}

/**
 * Sends as much as the limits allow. With `mayBeEmpty`, even an append without entries is sent, to report the commit
 * index or to probe.
 */
export function replicate(step: Step, _leading: LeaderState, id: string, peer: Progress, mayBeEmpty: boolean): void {
  const { node } = step;
  const { log, config } = node;
  let isFirst = true;
  while (peer.state !== "snapshot") {
    const canSend = peer.canSend(config.maxInflight, config.maxInflightBytes);
    const hasMore = peer.next <= log.last;
    if (!(canSend && hasMore) && !(isFirst && mayBeEmpty && (canSend || peer.state === "replicate"))) return;
    const prevTerm = log.termAt(peer.next - 1);
    if (prevTerm === undefined) {
      beginSnapshot(step, id, peer);
      return;
    }
    sendAppend(step, id, peer, prevTerm, canSend && hasMore);
    isFirst = false;
  }
}

function sendAppend(step: Step, to: string, peer: Progress, prevTerm: number, withEntries: boolean): void {
  const { node } = step;
  const { log, config, term, commit } = node;
  const prevIndex = peer.next - 1;
  assert(peer.match <= prevIndex && prevIndex <= log.last, "7: what a member is sent follows what it holds");
  const entries = withEntries ? log.slice(peer.next, log.last, config.maxAppendBytes) : [];
  send(step, to, { type: "append", term, prevIndex, prevTerm, entries, commit });
  const last = entries.at(-1);
  if (last)
    peer.sent(
      last.index,
      entries.reduce((sum, entry) => sum + sizeOf(entry), 0),
    );
  else if (peer.state === "probe") peer.isWaiting = true;
  assert(peer.inflightCount <= config.maxInflight, "7: no more is on its way to a member than may be");
}

function beginSnapshot(step: Step, id: string, peer: Progress): void {
  if (!isRecentlyActive(step.node, peer)) return;
  peer.beginSnapshot(step.node.log.base.index);
  step.out.snapshots.push(id);
}

export function onSnapshotSent(
  step: Step,
  leading: LeaderState,
  id: string,
  index: number,
  isInstalled: boolean,
): void {
  const peer = leading.peers.get(id);
  if (peer?.state !== "snapshot") return;
  peer.probe(Math.max(peer.match, isInstalled ? index : 0) + 1);
  // After a failure, don't retry at once but after the next answered heartbeat.
  if (isInstalled) replicate(step, leading, id, peer, true);
  else peer.isWaiting = true;
}

export function onAppendReject(step: Step, leading: LeaderState, from: string, reject: AppendReject): void {
  const peer = leading.peers.get(from);
  if (!peer) return;
  const { index } = step.node.log.lastWithin(reject.hintIndex, reject.hintTerm);
  // If the hint is before this log's base, no append can match. This `next` then leads to a snapshot.
  const next = reject.hintIndex < step.node.log.base.index ? reject.hintIndex + 1 : index + 1;
  const acknowledged = peer.match;
  if (!peer.rejected(reject.prevIndex, next)) return;
  if (peer.match < acknowledged) step.out.shortened = { member: from, acknowledged };
  replicate(step, leading, from, peer, true);
}

export function onPeerUp(step: Step, leading: LeaderState, id: string): void {
  const peer = leading.peers.get(id);
  if (!peer) return;
  peer.isDown = false;
  if (peer.state === "snapshot") return;
  peer.probe();
  replicate(step, leading, id, peer, true);
}
