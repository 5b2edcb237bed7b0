/**
 * Transfers leadership (thesis 3.10). The leader takes no more proposals, lets the successor catch up, and then tells
 * it to hold an election at once.
 */
import { isVoter, memberOf } from "./membership.ts";
import { isRecentlyActive, type LeaderState, type Node, refusal, type Step, send } from "./node.ts";
import type { Refusal } from "./types.ts";

export function onTransfer(step: Step, wanted: string | undefined): Refusal | undefined {
  const { node } = step;
  const { leading, config, log } = node;
  if (!leading) return refusal("no-leader", "this member does not lead");
  const to = wanted ?? bestTransferee(node, leading);
  if (to === undefined) return refusal("not-transferred", "no other voter can be reached");
  if (to === config.id) return refusal("invalid", `${to} leads already`);
  if (!isVoter(log.membership, to)) return refusal("invalid", `${to} is not a voter`);
  if (leading.transfer && leading.transfer.to !== to)
    return refusal("busy", `leadership goes to ${leading.transfer.to}`);
  leading.transfer ??= { to, deadline: node.ticks + config.electionTicks, isTimeoutNowSent: false };
  continueTransfer(step, leading);
  return undefined;
}

/** Tells the successor once it holds everything, and only once: a second election would only disturb the first. */
export function continueTransfer(step: Step, leading: LeaderState): void {
  const { node } = step;
  const { transfer } = leading;
  if (!transfer || transfer.isTimeoutNowSent) return;
  if ((leading.peers.get(transfer.to)?.match ?? 0) < node.log.last) return;
  transfer.isTimeoutNowSent = true;
  send(step, transfer.to, { type: "timeout-now", term: node.term });
}

/** The voter that holds the most, among those that were heard lately. */
export function bestTransferee(node: Node, leading: LeaderState, except: readonly string[] = []): string | undefined {
  let best: { readonly id: string; readonly match: number } | undefined;
  for (const [id, peer] of leading.peers) {
    if (memberOf(node.log.membership, id)?.isLearner !== false || !isRecentlyActive(node, peer)) continue;
    if (except.includes(id)) continue;
    if (!best || peer.match > best.match) best = { id, match: peer.match };
  }
  return best?.id;
}
