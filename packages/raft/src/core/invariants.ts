/**
 * Checks the invariants of `node.ts`. The core calls `assertInvariants` after every step. The simulation also calls
 * `checkInvariants`, and checks the invariants between members itself.
 */
import { assert } from "../errors.ts";
import { memberOf } from "./membership.ts";
import { type LeaderState, mayCampaign, type Node } from "./node.ts";

/** Values that must never go back. */
export interface MonotonicState {
  readonly term: number;
  readonly vote: string | undefined;
  readonly commit: number;
}

export const monotonicStateOf = ({ term, vote, commit }: Node): MonotonicState => ({ term, vote, commit });

/** Those that take constant time, and that only a defect in this member's code can break. Throws InvariantError. */
export function assertInvariants(node: Node, before: MonotonicState): void {
  const { log, leading, config } = node;
  const isVoteKept = node.term > before.term || before.vote === undefined || before.vote === node.vote;
  assert(
    node.term >= before.term && node.commit >= before.commit && isVoteKept,
    "1: term, commit and vote never go back",
  );
  const committedAndDurable = Math.min(node.commit, node.durable);
  assert(
    log.base.index <= node.applyRequested && node.applyRequested <= committedAndDurable,
    "2: what is applied is committed and durable",
  );
  assert(node.commit <= log.last && node.durable <= log.last, "2: nothing is committed or durable that is not held");
  assert((node.role === "leader") === (leading !== undefined), "4: who leads knows its followers");
  assert(!leading || node.leader === config.id, "4: a leader follows nobody");
  const isCampaigning = node.role === "candidate" || node.role === "pre-candidate";
  assert(!isCampaigning || mayCampaign(node), "5: who campaigns may vote");
  assert(!node.recovery?.loss || node.role === "follower", "9: who has lost data only follows");
  const isCommitOfOwnTerm = node.commit === before.commit || log.termAt(node.commit) === node.term;
  assert(!leading || isCommitOfOwnTerm, "8: a leader commits by an entry of its own term");
}

/** Those that walk through all members, or that also rest on what peers send and disks hold. Throws InvariantError. */
export function checkInvariants(node: Node): void {
  assert(node.log.lastTerm <= node.term, "3: no entry is of a later term");
  if (node.leading) checkLeading(node, node.leading);
}

function checkLeading(node: Node, leading: LeaderState): void {
  const { log, config } = node;
  const uncommittedChanges = log.membershipsAfter(Math.max(node.commit, leading.termStartIndex - 1));
  assert(uncommittedChanges <= 1, "6: one change of membership at a time");
  for (const peer of leading.peers.values()) {
    assert(peer.match < peer.next && peer.next <= log.last + 1, "7: what a member is sent follows what it holds");
    assert(peer.inflightCount <= config.maxInflight, "7: no more is on its way to a member than may be");
  }
  for (const { id } of log.membership.members)
    assert(id === config.id || leading.peers.has(id), "7: every member is known");
  const hasLeft = log.membershipIndex <= node.commit && !memberOf(log.membership, config.id);
  assert(!hasLeft, "5: who was removed leads no more");
}
