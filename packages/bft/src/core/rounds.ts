/**
 * Decides one height, round by round. Follows "The latest gossip on BFT consensus" (arXiv 1807.04938, algorithm 1);
 * comments give its line numbers. Each rule checks the state and either applies or not. After every input the rules are
 * tried until none applies, so the order of messages does not matter.
 */
import { isTimely, MAX_EVIDENCE } from "./check.ts";
import { heightOf, isQuorum, type RuleContext, send, votesOf, weightOf } from "./node.ts";
import { createBlock, hashHeader } from "./sign-bytes.ts";
import { castVote, signProposal } from "./signer.ts";
import type { ChainState, Commit, Hash, Input, Timer } from "./types.ts";
import { hasOneThird } from "./validators.ts";

type Rule = (context: RuleContext) => boolean;

export function advance(context: RuleContext): void {
  // While it syncs after a start (`signer.ts`), a validator only follows what others decide.
  const rules = context.node.signingState === "syncing" ? [decide] : RULES;
  while (context.node.step !== "commit" && rules.some((rule) => rule(context)));
}

/** Waits between heights, so that late precommits get into the commit. `skipsPause` ends it once all have signed. */
export function pause({ node, out }: RuleContext): void {
  const { config, chain } = node;
  const ms = config.skipsPause && isSignedByAll(chain) ? 0 : config.pauseMs;
  out.timers.push({ timer: { height: heightOf(node), round: -1, step: "pause" }, ms });
}

export const isSignedByAll = ({ commit, lastValidators }: ChainState): boolean =>
  commit?.signatures.length === lastValidators.members.length;

/** Begins to take part: in the round where this node last signed, if the height is still the same. */
export function begin(context: RuleContext): void {
  const { node } = context;
  node.hasBegun = true;
  // A decided block is being executed, and a new round would decide it again. The next height begins by itself.
  if (node.step === "commit") return;
  if (node.round === -1) startRound(context, 0);
  else if (node.step === "propose") scheduleTimeout(context, "propose");
}

/** Line 11: starts a round, and proposes if it is this node's turn. */
function startRound(context: RuleContext, round: number): void {
  const { node } = context;
  node.round = round;
  node.step = "propose";
  node.startedTimers.clear();
  // Keep the previous round for peers that lag. If an older round still decides a block, this node fetches it.
  for (const old of node.rounds.keys()) if (old < round - 1) node.rounds.delete(old);
  for (const old of node.proposals.keys()) if (old < round - 1) node.proposals.delete(old);
  pruneBlocks(context);
  scheduleTimeout(context, "propose");
  if (node.config.key?.publicKey === node.rotation.proposerOf(round)) propose(context);
}

/** Drops blocks of past rounds, since a height can take thousands. A block that is needed again is fetched. */
function pruneBlocks({ node }: RuleContext): void {
  const kept = new Set([...node.proposals.values()].map(({ proposal }) => proposal.hash));
  for (const hash of node.candidates.keys())
    if (!kept.has(hash) && hash !== node.valid?.hash && hash !== node.locked?.hash) node.candidates.delete(hash);
}

/** Lines 14 to 19: proposes the valid block again if there is one, or asks the application for a new payload. */
function propose(context: RuleContext): void {
  const { node, now, out } = context;
  const { valid, chain, round } = node;
  if (valid) {
    sendProposal(context, valid.hash);
    return;
  }
  const time = Math.max(Math.floor(now), chain.time + 1);
  out.prepare = { height: heightOf(node), round, time, lastCommit: chain.commit };
}

export function onPrepared(context: RuleContext, { request, payload }: Extract<Input, { type: "prepared" }>): void {
  const { node } = context;
  const { key, crypto } = node.config;
  if (!key || request.height !== heightOf(node) || request.round !== node.round || node.step !== "propose") return;
  const evidence = [...node.evidence.values()].slice(0, MAX_EVIDENCE);
  const { time, lastCommit } = request;
  const block = createBlock(crypto, node.chain, { time, lastCommit, payload, evidence, proposer: key.publicKey });
  const hash = hashHeader(crypto, block.header);
  node.candidates.set(hash, { block, verdict: "not asked" });
  sendProposal(context, hash);
}

function sendProposal(context: RuleContext, hash: Hash): void {
  const { node } = context;
  const { round, valid } = node;
  const proof = valid?.prevotes ?? [];
  const proposal = signProposal(context, { height: heightOf(node), round, validRound: valid?.round ?? -1, hash });
  const block = node.candidates.get(hash)?.block;
  if (!proposal || !block) return;
  node.proposals.set(round, { proposal, proof, isTimely: true });
  send(context, { type: "proposal", proposal, block, proof });
}

/** Line 49: more than two thirds precommitted one block, in any round. */
const decide: Rule = (context) => {
  const { node } = context;
  for (const [round, { precommit }] of node.rounds)
    for (const hash of precommit.choices) {
      if (hash === undefined || !node.candidates.has(hash) || !isQuorum(node, precommit.powerFor(hash))) continue;
      const signatures = precommit
        .votesFor(hash)
        .map(({ validator, signature, extension }) => ({ validator, signature, ...(extension && { extension }) }));
      commit(context, hash, { height: heightOf(node), round, hash, signatures }, true);
      return true;
    }
  return false;
};

export function commit(context: RuleContext, hash: Hash, commit: Commit, isLive: boolean): void {
  const { node, out } = context;
  const candidate = node.candidates.get(hash);
  if (!candidate) return;
  node.step = "commit";
  node.deciding = { hash, commit, isLive };
  out.commit = { block: candidate.block, hash, commit };
}

/**
 * Line 55: validators with more than a third of the power are in later rounds, so at least one honest validator is.
 * Votes of different rounds count together, because all those rounds are later than this one.
 */
const skipToLaterRound: Rule = (context) => {
  const { node } = context;
  if (!node.isBehind) return false;
  node.isBehind = false;
  const ahead = [...node.newestRounds].filter(([, round]) => round > node.round).sort(([, a], [, b]) => b - a);
  const total = node.chain.validators.total;
  let power = 0;
  for (const [validator, round] of ahead) {
    power += weightOf(node, validator);
    if (!hasOneThird(power, total)) continue;
    startRound(context, round);
    return true;
  }
  return false;
};

/** Asks the application about a block when it is proposed for the first time. */
const processProposal: Rule = ({ node, out }) => {
  const proposal = node.proposals.get(node.round)?.proposal;
  const candidate = proposal && node.candidates.get(proposal.hash);
  if (node.step !== "propose" || proposal?.validRound !== -1 || candidate?.verdict !== "not asked") return false;
  candidate.verdict = "asked";
  out.process.push({ hash: proposal.hash, block: candidate.block });
  return true;
};

/** Lines 22 and 28. A block that does not fit the chain is not in `candidates`, so this node votes for no block. */
const prevote: Rule = (context) => {
  const { node } = context;
  const received = node.proposals.get(node.round);
  if (node.step !== "propose" || !received) return false;
  const { hash, validRound } = received.proposal;
  const verdict = node.candidates.get(hash)?.verdict ?? "refused";
  if (validRound === -1 && (verdict === "asked" || verdict === "not asked")) return false;
  const isLockCompatible = !node.locked || node.locked.hash === hash;
  const isAcceptable =
    validRound === -1
      ? verdict === "accepted" && received.isTimely && isLockCompatible
      : node.candidates.has(hash) && (isLockCompatible || (node.locked?.round ?? -1) <= validRound);
  node.step = "prevote";
  castVote(context, "prevote", isAcceptable ? hash : undefined);
  return true;
};

/** Line 36: a block with a quorum of prevotes becomes the valid block, and is locked unless this node precommitted. */
const lock: Rule = (context) => {
  const { node } = context;
  const { round } = node;
  if ((node.step !== "prevote" && node.step !== "precommit") || node.valid?.round === round) return false;
  const { prevote } = votesOf(node, round);
  const hash = [...prevote.choices].find((choice) => choice && isQuorum(node, prevote.powerFor(choice)));
  const block = hash && node.candidates.get(hash)?.block;
  if (!hash || !block) return false;
  node.valid = { round, hash, block, prevotes: prevote.votesFor(hash) };
  if (node.step === "precommit") return true;
  node.locked = { round, hash };
  node.step = "precommit";
  // The precommit is sent once the application has returned its extension.
  if (node.config.key) context.out.extend = { height: heightOf(node), round, hash };
  return true;
};

export function onExtended(context: RuleContext, { height, round, data }: Extract<Input, { type: "extended" }>): void {
  const { node } = context;
  if (height !== heightOf(node) || round !== node.round || node.step !== "precommit") return;
  if (node.locked?.round === round) castVote(context, "precommit", node.locked.hash, data);
}

/** Line 44: more than two thirds prevoted nil. */
const precommitNil: Rule = (context) => {
  const { node } = context;
  if (node.step !== "prevote" || !isQuorum(node, votesOf(node, node.round).prevote.powerFor(undefined))) return false;
  node.step = "precommit";
  castVote(context, "precommit", undefined);
  return true;
};

/** Lines 34 and 47: two thirds have voted, but not for the same block. Waits for the other votes for a limited time. */
const startPrevoteTimer: Rule = (context) => context.node.step === "prevote" && startTimerOnce(context, "prevote");
const startPrecommitTimer: Rule = (context) => context.node.round >= 0 && startTimerOnce(context, "precommit");

function startTimerOnce(context: RuleContext, type: "prevote" | "precommit"): boolean {
  const { node } = context;
  if (node.startedTimers.has(type) || !isQuorum(node, votesOf(node, node.round)[type].power)) return false;
  node.startedTimers.add(type);
  scheduleTimeout(context, type);
  return true;
}

function scheduleTimeout({ node, out }: RuleContext, step: "propose" | "prevote" | "precommit"): void {
  const { baseMs, growthMs } = node.config.timeouts[step];
  out.timers.push({ timer: { height: heightOf(node), round: node.round, step }, ms: baseMs + node.round * growthMs });
}

const RULES: readonly Rule[] = [
  decide,
  skipToLaterRound,
  processProposal,
  prevote,
  lock,
  precommitNil,
  startPrevoteTimer,
  startPrecommitTimer,
];

/** Lines 57 to 67: a propose or prevote timeout leads to a nil vote, and a precommit timeout to the next round. */
export function onTimeout(context: RuleContext, timer: Timer): void {
  const { node } = context;
  const isPast = timer.height !== heightOf(node) || timer.round !== node.round || node.step === "commit";
  if (isPast || node.signingState === "syncing") return;
  if (timer.step === "pause") startRound(context, 0);
  else if (timer.step === "precommit") startRound(context, node.round + 1);
  else if (timer.step === node.step) voteNil(context, timer.step);
}

function voteNil(context: RuleContext, at: "propose" | "prevote"): void {
  const type = at === "propose" ? "prevote" : "precommit";
  context.node.step = type;
  castVote(context, type, undefined);
}

/** Whether the block time of a proposal that has just arrived is close to this node's clock. */
export const isTimelyNow = ({ node, now }: RuleContext, time: number, round: number): boolean =>
  isTimely(node.config, time, round, now);
