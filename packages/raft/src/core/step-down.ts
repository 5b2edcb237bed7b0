/** Becoming a follower, which every role may have to do. */

import { assert } from "../errors.ts";
import type { Node, Step } from "./node.ts";

export function resetTimer(node: Node): void {
  const { electionTicks, random } = node.config;
  node.elapsed = 0;
  node.timeout = electionTicks + Math.floor(random() * electionTicks);
}

/** `term` is the current term or a later one. */
export function becomeFollower(step: Step, term: number, leader: string | undefined): void {
  const { node } = step;
  if (node.leading) resign(step);
  if (term > node.term) {
    node.term = term;
    node.vote = undefined;
    node.ack = undefined;
  }
  node.role = "follower";
  node.leader = leader;
  node.hasLostLeader = false;
  node.votes.clear();
  resetTimer(node);
}

export function resign({ node, out }: Step): void {
  const { leading } = node;
  assert(leading, "only who leads can resign");
  out.lostReads.push(...leading.deferredReads, ...leading.reads.map((read) => read.id));
  node.leading = undefined;
}
