/**
 * Keeps a validator from signing twice. Two different votes at one (height, round, step) are proof of fraud, whatever
 * the reason was.
 *
 * The sign state (the last message signed, kept on disk) prevents this unless it is stale. It is stale after the disk
 * was lost or restored from a backup while the key was used elsewhere. So a validator may have to wait:
 * - `syncing`, after every start: until it has heard from peers for some ticks, and none is ahead. Peers send it what
 *   it lacks, which includes its own later votes. One peer may be as far behind as this node, so it also waits a while
 *   for more than a third of those that the operator has named, and for as long as so many are ahead.
 * - `stale`, once a signature of this key turns up that the sign state does not know. Such signatures can be at most
 *   one height beyond the last decided block. Once two more heights are decided by votes that this node heard, without
 *   its own among them, nothing that it signs can contradict an earlier signature. If the chain can't go on without
 *   this validator, an operator has to allow it to sign (`allow-signing`).
 */

import { heightOf, type Node, type RuleContext, send, votesOf } from "./node.ts";
import { extensionSignBytes, proposalSignBytes, voteSignBytes } from "./sign-bytes.ts";
import type { Commit, Proposal, SignState, Vote } from "./types.ts";
import { hasOneThird, hasTwoThirds, powerOf } from "./validators.ts";

/** How many heights a `stale` validator must see decided before it signs again. */
const WATCHED_HEIGHTS = 2;
const CAUGHT_UP_TICKS = 3;
/** The longest time that a peer can keep a validator syncing by claiming to be ahead without sending a block. */
const MAX_AHEAD_CLAIM_TICKS = 60;
const MAX_SILENT_TICKS = 60;
export const SIGN_STEPS = { proposal: 1, prevote: 2, precommit: 3 };

type SignPosition = Pick<SignState, "height" | "round" | "step">;

const comparePositions = (a: SignPosition, b: SignPosition): number =>
  a.height - b.height || a.round - b.round || a.step - b.step;

export function signProposal(context: RuleContext, proposal: Omit<Proposal, "signature">): Proposal | undefined {
  const position = { height: proposal.height, round: proposal.round, step: SIGN_STEPS.proposal };
  const signature = sign(context, position, proposalSignBytes(context.node.config.chainId, proposal));
  if (signature === undefined) return undefined;
  save(context);
  return { ...proposal, signature };
}

/** Votes, if this node is a validator and may sign. Counts the vote here and sends it to all peers. */
export function castVote(context: RuleContext, type: Vote["type"], hash: Vote["hash"], extension?: string): void {
  const { node } = context;
  const { key, chainId } = node.config;
  const vote = { type, hash, height: heightOf(node), round: node.round };
  const signature = sign(context, { ...vote, step: SIGN_STEPS[type] }, voteSignBytes(chainId, vote));
  if (!key || signature === undefined) return;
  const data = extension ?? "";
  const signed: Vote = {
    ...vote,
    validator: key.publicKey,
    signature,
    ...(data && { extension: { data, signature: key.sign(extensionSignBytes(chainId, vote, data)) } }),
  };
  if (votesOf(node, vote.round)[type].wants(signed)) votesOf(node, vote.round)[type].add(signed);
  node.ownVotes = [...node.ownVotes.filter(({ round }) => round >= node.round - 1), signed];
  save(context);
  send(context, { type: "vote", vote: signed });
}

function sign(context: RuleContext, position: SignPosition, text: string): string | undefined {
  const { node } = context;
  const { key } = node.config;
  if (!key || node.abstains || powerOf(node.chain.validators, key.publicKey) === 0) return undefined;
  if (node.signingState !== "allowed") {
    reportRefusal(context, position.height);
    return undefined;
  }
  const order = node.signed ? comparePositions(position, node.signed) : 1;
  if (order <= 0) {
    reportSignStateAhead(context, position.height);
    return order === 0 && node.signed?.text === text ? node.signed.signature : undefined;
  }
  const signature = key.sign(text);
  node.signed = { height: position.height, round: position.round, step: position.step, text, signature };
  return signature;
}

function save({ node, out }: RuleContext): void {
  if (!node.signed) return;
  const { signed, ownVotes: votes, locked, valid } = node;
  out.save = { signed, votes, locked, valid };
}

/** Handles a vote that was signed with this node's key and came from a peer. */
export function onOwnVote(node: Node, vote: Vote): void {
  if (node.ownVotes.some((own) => own.signature === vote.signature)) return;
  const position = { ...vote, step: SIGN_STEPS[vote.type] };
  const order = node.signed ? comparePositions(position, node.signed) : 1;
  const isConflicting = order === 0 && node.signed?.signature !== vote.signature;
  if (order > 0 || isConflicting) markSignStateStale(node);
}

const watchedHeights = ({ config }: Pick<Node, "config">): number =>
  Math.max(WATCHED_HEIGHTS, config.watchedHeights ?? 0);

function markSignStateStale(node: Node): void {
  node.signingState = "stale";
  node.signingProgress = 0;
}

function reportRefusal({ node, out }: RuleContext, height: number): void {
  if (node.signingState === "stale" && node.refusalReportedAt !== height)
    out.refusal = `at height ${height} this validator does not sign: its key has signed what its sign state does not know of, or a block shortly before this start. It signs again by itself once the chain has moved on. If the chain waits for it, make sure that no other process has this key, and allow it to sign.`;
  node.refusalReportedAt = height;
}

/** Reports, once per signed height, a sign state that is ahead of the chain, as after a loss of the chain's data. */
function reportSignStateAhead({ node, out }: RuleContext, height: number): void {
  const last = node.signed?.height ?? 0;
  if (last <= height || node.refusalReportedAt === last) return;
  out.refusal = `at height ${height} this validator does not sign: its sign state says that it signed up to height ${last}. It goes on after that height. Only if no node has that chain any more, as with a test network that begins anew, remove the sign state.`;
  node.refusalReportedAt = last;
}

/** `isLive`: the block was decided by votes that this node heard, and not fetched afterwards. */
export function onDecided(node: Node, commit: Commit, isLive: boolean): void {
  const { key } = node.config;
  const hasOwnSignature = commit.signatures.some(({ validator }) => validator === key?.publicKey);
  if (hasOwnSignature && (node.signed?.height ?? -1) < commit.height) markSignStateStale(node);
  else if (isLive && node.signingState === "stale" && ++node.signingProgress >= watchedHeights(node))
    node.signingState = "allowed";
}

/** A validator with more than two thirds of the power skips `syncing`: the chain can't have gone on without it. */
export function signingStateAtStart(
  { config, signed, chain }: Pick<Node, "config" | "signed" | "chain">,
  lastSeenSigning: number,
): Node["signingState"] {
  if (!config.key) return "allowed";
  if (lastSeenSigning > (signed?.height ?? -1)) return "stale";
  if (lastSeenSigning > chain.height - (config.watchedHeights ?? 0)) return "stale";
  const { validators } = chain;
  return hasTwoThirds(powerOf(validators, config.key.publicKey), validators.total) ? "allowed" : "syncing";
}

/** Counts the ticks in which peers were heard and none was ahead. */
export function countSyncingTick(node: Node): void {
  if (node.signingState !== "syncing") return;
  const { peerProgress } = node;
  node.peerProgress = undefined;
  if (peerProgress === "ahead" && node.ticks - node.heightStartTick < MAX_AHEAD_CLAIM_TICKS) node.signingProgress = 0;
  else if (peerProgress) node.signingProgress++;
  if (node.signingProgress >= CAUGHT_UP_TICKS && !awaitsKnownPeers(node)) node.signingState = "allowed";
}

/** Named peers may be gone for good, so those that are silent hold a validator back only for a limited time. */
function awaitsKnownPeers(node: Node): boolean {
  const { config, knownStatuses, ticks } = node;
  const known = config.knownPeers?.length ?? 0;
  const heard = [...knownStatuses.values()].filter(({ tick }) => ticks - tick < MAX_SILENT_TICKS);
  if (hasOneThird(heard.filter(({ height }) => height > heightOf(node)).length, known)) return true;
  return known > 0 && !hasOneThird(heard.length, known) && ticks < MAX_SILENT_TICKS;
}

/** Casts nil votes, which are always safe, for this round's steps in which signing was refused. Peers may need them. */
export function castMissedNilVotes(context: RuleContext): void {
  const { node } = context;
  const missedSteps = { pause: 0, propose: 0, commit: 0, prevote: 1, precommit: 2 }[node.step];
  for (const type of (["prevote", "precommit"] as const).slice(0, missedSteps))
    if (!node.ownVotes.some((vote) => vote.round === node.round && vote.type === type))
      castVote(context, type, undefined);
}
