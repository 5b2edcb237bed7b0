/**
 * Exchanges Tendermint's votes, proposals and blocks with peers; `HANDLERS` lists the messages. The author of a vote or
 * proposal sends it to all peers once. At each tick, a node also reports its status. Peers answer with the votes that
 * it lacks, and it asks them for proposals and blocks that their statuses show. So votes also reach nodes that have no
 * connection to the voter, a lost message costs one tick, and a node that is behind fetches decided blocks.
 */
import {
  blockProblem,
  divergenceFrom,
  evidenceKey,
  isCommitted,
  isOneVoteTwice,
  isPolka,
  isSigned,
  withoutInvalidExtension,
} from "./check.ts";
import { heightOf, isQuorum, type Node, type RuleContext, send, votesOf } from "./node.ts";
import { begin, commit, isSignedByAll, isTimelyNow, pause } from "./rounds.ts";
import { hashHeader, matchesHeader, proposalSignBytes } from "./sign-bytes.ts";
import { countSyncingTick, onOwnVote } from "./signer.ts";
import type { Block, Evidence, Hash, Message, Status, Vote } from "./types.ts";
import { powerOf, type ValidatorSet } from "./validators.ts";
import type { VoteSet } from "./votes.ts";

type MessageOf<Type extends Message["type"]> = Extract<Message, { readonly type: Type }>;

/** Maximum number of decided blocks of later heights that are buffered during catch-up. */
export const MAX_FETCHED = 64;
const MAX_FETCHED_BYTES = 32 << 20;
/** If an answer has not come after this many ticks, another peer is asked. */
const TIMEOUT_TICKS = 3;

const HANDLERS: {
  readonly [Type in Message["type"]]: (context: RuleContext, message: MessageOf<Type>, from: string) => void;
} = {
  vote: (context, { vote }, from) => onVote(context, vote, from),
  proposal: onProposal,
  block: onBlock,
  decided: onDecided,
  status: onStatus,
  "ask-proposal": onAskProposal,
  "ask-block": onAskBlock,
  "ask-decided": ({ node, out }, { height }, to) => {
    if (height <= node.chain.height) out.serve.push({ to, height });
  },
};

const RATE_LIMITED_TYPES: ReadonlySet<Message["type"]> = new Set([
  "status",
  "ask-proposal",
  "ask-block",
  "ask-decided",
]);

export function onMessage(context: RuleContext, from: string, message: Message): void {
  if (RATE_LIMITED_TYPES.has(message.type)) {
    // An answer can be far longer than its request, so each peer gets one answer per type and tick.
    const requestKey = `${message.type} ${from}`;
    if (context.node.answeredRequests.has(requestKey)) return;
    context.node.answeredRequests.add(requestKey);
  }
  HANDLERS[message.type](context, message as never, from);
}

function onVote(context: RuleContext, vote: Vote, from: string): void {
  const { node } = context;
  // An empty hash is signed like none, so any peer could make a second vote out of a nil vote.
  if (vote.round < 0 || vote.hash === "") return;
  if (vote.height === heightOf(node) + 1) bufferNextHeightVote(node, from, vote);
  else if (vote.height === node.chain.height) onLatePrecommit(context, vote);
  if (vote.height !== heightOf(node) || powerOf(node.chain.validators, vote.validator) === 0) return;
  const isNewestRound = vote.round > (node.newestRounds.get(vote.validator) ?? -1);
  // Only votes of nearby rounds are stored. Of later ones only the round is noted, for the rule that skips rounds.
  const isRoundTracked = vote.round >= node.round - 1 && vote.round <= Math.max(0, node.round + 1);
  if (
    !(isRoundTracked ? votesOf(node, vote.round)[vote.type].wants(vote) : isNewestRound) ||
    !isSigned(node.config, vote)
  )
    return;
  if (isNewestRound) node.newestRounds.set(vote.validator, vote.round);
  node.isBehind ||= vote.round > node.round;
  if (vote.validator === node.config.key?.publicKey) onOwnVote(node, vote);
  if (!isRoundTracked) return;
  const contradicted = votesOf(node, vote.round)[vote.type].add(withoutInvalidExtension(node.config, vote));
  if (contradicted) addEvidence(context, { first: contradicted, second: vote });
}

/** Adds a late precommit to the last block's commit, so that the next block shows that this validator signed. */
function onLatePrecommit(context: RuleContext, vote: Vote): void {
  const { node } = context;
  const { commit: lastCommit, lastValidators } = node.chain;
  const { type, round, hash, validator } = vote;
  if (!lastCommit || type !== "precommit" || round !== lastCommit.round || hash !== lastCommit.hash) return;
  if (lastCommit.signatures.some((signature) => signature.validator === validator)) return;
  if (powerOf(lastValidators, validator) === 0 || !isSigned(node.config, vote)) return;
  const { signature, extension } = withoutInvalidExtension(node.config, vote);
  const late = { validator, signature, ...(extension && { extension }) };
  node.chain = { ...node.chain, commit: { ...lastCommit, signatures: [...lastCommit.signatures, late] } };
  if (node.step === "pause" && node.config.skipsPause && isSignedByAll(node.chain)) pause(context);
}

function addEvidence({ node, out }: RuleContext, { first, second }: Evidence): void {
  const evidence = { first: { ...first, extension: undefined }, second: { ...second, extension: undefined } };
  const evidenceId = evidenceKey(evidence);
  if (node.committedEvidence.has(evidenceId) || node.evidence.has(evidenceId)) return;
  node.evidence.set(evidenceId, evidence);
  out.evidence.push(evidence);
}

function bufferNextHeightVote(node: Node, from: string, vote: Vote): void {
  const key = `${vote.type} ${vote.validator}`;
  const isWanted =
    vote.round === 0 && !node.nextHeightMessages.has(key) && powerOf(node.chain.validators, vote.validator) > 0;
  if (isWanted && isSigned(node.config, vote))
    node.nextHeightMessages.set(key, {
      from,
      message: { type: "vote", vote: withoutInvalidExtension(node.config, vote) },
    });
}

/** Buffers the next height's first proposal, if its signer is the proposer expected with unchanged validators. */
function bufferNextHeightProposal(node: Node, from: string, message: MessageOf<"proposal">): void {
  const { config, rotation, nextHeightMessages } = node;
  const { proposal, block } = message;
  if (nextHeightMessages.has("proposal") || proposal.round !== 0 || block.payload.length > config.maxPayloadBytes)
    return;
  // The first proposer of the next height comes second in this height's rotation.
  if (config.crypto.verify(rotation.proposerOf(1), proposalSignBytes(config.chainId, proposal), proposal.signature))
    nextHeightMessages.set("proposal", { from, message });
}

function onProposal(context: RuleContext, message: MessageOf<"proposal">, from: string): void {
  const { node, now } = context;
  const { proposal, block, proof } = message;
  const { height, round, validRound, hash, signature } = proposal;
  if (height === heightOf(node) + 1) bufferNextHeightProposal(node, from, message);
  const isRoundTracked = height === heightOf(node) && round >= Math.max(0, node.round) && round <= node.round + 1;
  if (!isRoundTracked || node.proposals.has(round) || node.step === "commit") return;
  const { config, rotation, chain } = node;
  const proposer = rotation.proposerOf(round);
  if (!config.crypto.verify(proposer, proposalSignBytes(config.chainId, proposal), signature)) return;
  if (hash !== hashHeader(config.crypto, block.header)) return;
  const isNewBlock = validRound === -1;
  if (isNewBlock ? block.header.proposer !== proposer : validRound >= round) return;
  if (!isNewBlock && !isPolka(config, chain.validators, proof, { height, round: validRound, hash })) return;
  addCandidateBlock(node, hash, block);
  // Only the header is signed. Any peer can pass it on with another body, which must not displace the real proposal.
  if (!node.candidates.has(hash) && !matchesHeader(config.crypto, block)) return;
  node.proposals.set(round, { proposal, proof, isTimely: isTimelyNow({ ...context, now }, block.header.time, round) });
}

function addCandidateBlock(node: Node, hash: Hash, block: Block): void {
  if (node.candidates.has(hash) || blockProblem(node.config, node.chain, block)) return;
  node.candidates.set(hash, { block, verdict: block.evidence.some(isOneVoteTwice) ? "refused" : "not asked" });
}

/** Hashes of blocks that have a quorum of votes, but that this node has not received. */
function missingBlockHashes(node: Node): readonly Hash[] {
  const wanted: Hash[] = [];
  for (const { prevote, precommit } of node.rounds.values())
    for (const votes of [prevote, precommit])
      for (const hash of votes.choices)
        if (hash !== undefined && !node.candidates.has(hash) && isQuorum(node, votes.powerFor(hash))) wanted.push(hash);
  return wanted;
}

function onBlock({ node }: RuleContext, { block }: MessageOf<"block">): void {
  const hash = hashHeader(node.config.crypto, block.header);
  if (missingBlockHashes(node).includes(hash)) addCandidateBlock(node, hash, block);
}

function onDecided(context: RuleContext, { block, commit: decision }: MessageOf<"decided">, from: string): void {
  const { node } = context;
  const { height } = block.header;
  const isNear = height >= heightOf(node) && height < heightOf(node) + MAX_FETCHED;
  const fetchedBytes = [...node.fetchedBlocks.values()].reduce(
    (bytes, fetched) => bytes + fetched.block.payload.length,
    0,
  );
  // The block of the current height is always taken, since nothing else empties the buffer.
  const hasRoom = height === heightOf(node) || fetchedBytes <= MAX_FETCHED_BYTES;
  if (!isNear || from !== node.lastRequest?.to || !hasRoom) return;
  node.fetchedBlocks.set(height, { block, commit: decision });
  commitFetchedBlock(context);
}

/** Commits the fetched block of the current height, if there is one and its commit is valid. */
export function commitFetchedBlock(context: RuleContext): void {
  const { node } = context;
  const height = heightOf(node);
  const next = node.fetchedBlocks.get(height);
  if (!next || node.step === "commit") return;
  node.fetchedBlocks.delete(height);
  const { config, chain } = node;
  const hash = hashHeader(config.crypto, next.block.header);
  const isForBlock = next.commit.height === height && next.commit.hash === hash;
  const hasQuorum = isCommitted(config, chain.validators, next.commit);
  if (!isForBlock || !hasQuorum) return;
  context.out.divergence = divergenceFrom(config, chain, next.block.header);
  addCandidateBlock(node, hash, next.block);
  commit(context, hash, next.commit, false);
}

export function onTick(context: RuleContext): void {
  const { node } = context;
  node.ticks++;
  node.answeredRequests.clear();
  countSyncingTick(node);
  if (!node.hasBegun && node.signingState !== "syncing") begin(context);
  send(context, statusOf(node));
}

function statusOf(node: Node): Status {
  const { round, proposals, candidates, chain } = node;
  const votes = node.rounds.get(round);
  return {
    type: "status",
    height: heightOf(node),
    round,
    hasProposal: proposals.has(round),
    // Peers refuse a status with more hashes (`../driver/codec.ts`).
    blocks: [...candidates.keys()].slice(-8),
    prevotes: votes?.prevote.bitArray(chain.validators) ?? "",
    precommits: votes?.precommit.bitArray(chain.validators) ?? "",
    // A syncing validator never reports a pause: it needs its peers' statuses before it may sign (`signer.ts`).
    isPaused: node.step === "pause" && node.signingState !== "syncing",
  };
}

function onStatus(context: RuleContext, status: Status, from: string): void {
  const { node } = context;
  if (node.config.knownPeers?.includes(from)) node.knownStatuses.set(from, { height: status.height, tick: node.ticks });
  if (node.peerProgress !== "ahead") node.peerProgress = status.height > heightOf(node) ? "ahead" : "level";
  if (status.height > heightOf(node)) requestDecidedBlock(context, status.height, from);
  if (status.height !== heightOf(node)) return;
  sendMissingVotes(context, status, from);
  if (status.hasProposal && status.round === node.round && !node.proposals.has(node.round))
    request(context, from, { type: "ask-proposal", height: status.height, round: node.round });
  const hash = missingBlockHashes(node).find((wanted) => status.blocks.includes(wanted));
  if (hash) request(context, from, { type: "ask-block", height: status.height, hash });
}

/** Asks for the first decided block that this node lacks. The peer is deciding `peerHeight`. */
function requestDecidedBlock(context: RuleContext, peerHeight: number, from: string): void {
  const { node } = context;
  let height = heightOf(node);
  while (node.fetchedBlocks.has(height)) height++;
  if (height < peerHeight && height < heightOf(node) + MAX_FETCHED / 2)
    request(context, from, { type: "ask-decided", height });
}

/** Sends the votes that the peer lacks in its round, and those of this node's round if that is later. */
function sendMissingVotes(context: RuleContext, status: Status, to: string): void {
  const { node } = context;
  const { validators } = node.chain;
  const votes = node.rounds.get(status.round);
  const missing = votes
    ? [
        ...votesMissingFrom(votes.prevote, status.prevotes, validators),
        ...votesMissingFrom(votes.precommit, status.precommits, validators),
      ]
    : [];
  const current = node.rounds.get(node.round);
  const ahead = current && node.round > status.round ? [...current.prevote.all, ...current.precommit.all] : [];
  for (const vote of [...missing, ...ahead]) send(context, { type: "vote", vote }, to);
}

/** Returns the votes that a peer's bit array lacks. The common case, equal arrays, is checked first. */
function votesMissingFrom(votes: VoteSet, peerBits: string, validators: ValidatorSet): readonly Vote[] {
  if (votes.all.length === 0 || votes.bitArray(validators) === peerBits) return [];
  const missingVoters = new Set(
    validators.members.filter((_, i) => peerBits[i] !== "1").map(({ publicKey }) => publicKey),
  );
  return votes.all.filter(({ validator }) => missingVoters.has(validator));
}

/**
 * Sends a request, unless it repeats the last one before its timeout: otherwise every peer would send the same block.
 * The timeout is doubled for the peer that was asked last, so that another is preferred over one that may have lied.
 */
function request(
  context: RuleContext,
  to: string,
  message: MessageOf<"ask-proposal" | "ask-block" | "ask-decided">,
): void {
  const { node } = context;
  const json = JSON.stringify(message);
  const { lastRequest, ticks } = node;
  const timeoutTicks = lastRequest?.to === to ? 2 * TIMEOUT_TICKS : TIMEOUT_TICKS;
  if (lastRequest?.json === json && ticks - lastRequest.tick < timeoutTicks) return;
  node.lastRequest = { json, to, tick: ticks };
  send(context, message, to);
}

function onAskProposal(context: RuleContext, { height, round }: MessageOf<"ask-proposal">, from: string): void {
  const received = context.node.proposals.get(round);
  const block = received && context.node.candidates.get(received.proposal.hash)?.block;
  if (block && height === heightOf(context.node))
    send(context, { type: "proposal", proposal: received.proposal, block, proof: received.proof }, from);
}

function onAskBlock(context: RuleContext, { height, hash }: MessageOf<"ask-block">, from: string): void {
  const block = context.node.candidates.get(hash)?.block;
  if (block && height === heightOf(context.node)) send(context, { type: "block", block }, from);
}
