/**
 * The messages between members. Every message carries its sender's term, except a pre-vote: it carries the term that
 * the sender would begin.
 */
import type { LogEntry } from "./types.ts";

/** RequestVote (section 5.2), or the pre-vote that comes before it (thesis 9.6) and changes nobody's term. */
export interface Vote {
  readonly type: "vote";
  readonly term: number;
  readonly isPre: boolean;
  /** Whether the leader itself asked for this election, so that voters answer although they still have a leader. */
  readonly isTransfer: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/**
 * `term` is the request's if the vote is granted, and otherwise the sender's own. So a member that is behind learns the
 * current term even from a pre-vote.
 */
export interface VoteReply {
  readonly type: "vote-reply";
  readonly term: number;
  readonly isPre: boolean;
  readonly isGranted: boolean;
}

/** AppendEntries (section 5.3). */
export interface Append {
  readonly type: "append";
  readonly term: number;
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly LogEntry[];
  readonly commit: number;
}

/** The follower's log equals the leader's up to `match`, and is durable that far. */
export interface AppendReply {
  readonly type: "append-reply";
  readonly term: number;
  readonly match: number;
}

/** The follower has no matching entry at `prevIndex`. The last possible match is at or before `hintIndex`. */
export interface AppendReject {
  readonly type: "append-reject";
  readonly term: number;
  readonly prevIndex: number;
  readonly hintIndex: number;
  readonly hintTerm: number;
}

/**
 * Tells followers that the leader is still there, and asks them to confirm that they follow it: they send `round` back
 * (section 8, ReadIndex).
 */
export interface Heartbeat {
  readonly type: "heartbeat";
  readonly term: number;
  /** Never beyond the entries that the follower is known to hold. */
  readonly commit: number;
  readonly round: number;
}

export interface HeartbeatReply {
  readonly type: "heartbeat-reply";
  readonly term: number;
  readonly round: number;
}

/** Asks the receiver to begin an election at once (thesis 3.10). */
export interface TimeoutNow {
  readonly type: "timeout-now";
  readonly term: number;
}

/**
 * The sender is in a later term than the message that it answers. Without this, a member in a later term that can't win
 * a pre-vote would stay stuck there.
 */
export interface StaleTerm {
  readonly type: "stale";
  readonly term: number;
}

/** The receiver was removed from the group, and may not know it. */
export interface Removed {
  readonly type: "removed";
  readonly term: number;
}

export type Message =
  | Vote
  | VoteReply
  | Append
  | AppendReply
  | AppendReject
  | Heartbeat
  | HeartbeatReply
  | TimeoutNow
  | StaleTerm
  | Removed;
