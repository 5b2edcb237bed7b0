/**
 * Tendermint's decisions, as a function of the state, an input and the time of day.
 *
 * `step` takes one input and returns everything that must be done about it as one Batch. There is no clock, socket,
 * disk, timer or randomness in here, and the functions for keys and hashes are passed in. The driver (`../driver`) and
 * the simulator (`../../test/sim`) each carry out batches in their own way.
 *
 * Where to read on: `rounds.ts` decides one height, `signer.ts` keeps this validator from contradicting itself,
 * `gossip.ts` exchanges messages with peers, `check.ts` verifies what they send, and `validators.ts` chooses the
 * proposer.
 */
import { evidenceKey } from "./check.ts";
import { commitFetchedBlock, onMessage, onTick } from "./gossip.ts";
import { type Node, PendingEffects, type RuleContext, votesOf } from "./node.ts";
import { advance, begin, onExtended, onPrepared, onTimeout, pause } from "./rounds.ts";
import { castMissedNilVotes, onDecided, SIGN_STEPS, signingStateAtStart } from "./signer.ts";
import type {
  Batch,
  Block,
  ChainState,
  Commit,
  CoreConfig,
  Hash,
  HeightState,
  Input,
  RestoredState,
  SignState,
} from "./types.ts";
import { ProposerRotation, rotate, withUpdates } from "./validators.ts";

export class Core {
  readonly #node: Node;

  constructor(config: CoreConfig, { chain, durable, lastSeenSigning }: RestoredState) {
    const signed = durable?.signed;
    this.#node = {
      config,
      chain,
      rotation: new ProposerRotation(chain.validators),
      round: -1,
      step: "pause",
      rounds: new Map(),
      proposals: new Map(),
      candidates: new Map(),
      newestRounds: new Map(),
      isBehind: false,
      startedTimers: new Set(),
      locked: undefined,
      valid: undefined,
      deciding: undefined,
      signed,
      resumable: durable,
      ownVotes: [],
      signingState: signingStateAtStart({ config, signed, chain }, lastSeenSigning),
      hasBegun: false,
      signingProgress: 0,
      peerProgress: undefined,
      knownStatuses: new Map(),
      refusalReportedAt: -1,
      evidence: new Map(),
      committedEvidence: new Map(),
      nextHeightMessages: new Map(),
      fetchedBlocks: new Map(),
      ticks: 0,
      answeredRequests: new Set(),
      heightStartTick: 0,
      lastRequest: undefined,
    };
    resume(this.#node);
  }

  /** `now` is in milliseconds since 1970. It only affects the times of blocks; safety does not depend on it. */
  step(input: Input, now: number): Batch {
    const context: RuleContext = { node: this.#node, now, out: new PendingEffects() };
    INPUTS[input.type](context, input as never);
    advance(context);
    return context.out;
  }

  get chain(): ChainState {
    return this.#node.chain;
  }

  get round(): number {
    return this.#node.round;
  }

  get phase(): Node["step"] {
    return this.#node.step;
  }

  get heightState(): HeightState {
    const { chain, round, step, rotation, proposals, locked, valid, rounds } = this.#node;
    return {
      height: chain.height + 1,
      round,
      step,
      proposer: rotation.proposerOf(Math.max(0, round)),
      locked: locked?.hash,
      valid: valid?.hash,
      rounds: [...rounds]
        .map(([round, { prevote, precommit }]) => ({
          round,
          proposer: rotation.proposerOf(round),
          proposal: proposals.get(round)?.proposal.hash,
          prevotes: prevote.all,
          precommits: precommit.all,
        }))
        .sort((a, b) => a.round - b.round),
    };
  }

  /** Returns a block of the height that is being decided. */
  blockOf(hash: Hash): Block | undefined {
    return this.#node.candidates.get(hash)?.block;
  }

  get signed(): SignState | undefined {
    return this.#node.signed;
  }

  /** False while double-signing protection holds this validator back; see `signer.ts`. */
  get maySign(): boolean {
    return this.#node.signingState === "allowed" && !this.#node.abstains;
  }
}

/**
 * If this node has signed at this height before its start, returns to that round with its lock, and restores its votes
 * for peers that lack them. Returns whether it has.
 */
function resume(node: Node): boolean {
  if (node.resumable?.signed.height !== node.chain.height + 1) return false;
  const { signed, votes, locked, valid } = node.resumable;
  node.resumable = undefined;
  node.round = signed.round;
  node.locked = locked;
  node.valid = valid;
  node.ownVotes = votes;
  if (valid) node.candidates.set(valid.hash, { block: valid.block, verdict: "accepted" });
  for (const vote of votes) votesOf(node, vote.round)[vote.type].add(vote);
  node.step = (["prevote", "precommit"] as const).find((type) => SIGN_STEPS[type] === signed.step) ?? "propose";
  return true;
}

const INPUTS: {
  readonly [Type in Input["type"]]: (context: RuleContext, input: Extract<Input, { readonly type: Type }>) => void;
} = {
  start: (context) => {
    if (context.node.signingState !== "syncing") begin(context);
  },
  tick: onTick,
  message: (context, { from, message }) => onMessage(context, from, message),
  timeout: (context, { timer }) => onTimeout(context, timer),
  prepared: onPrepared,
  processed: ({ node }, { hash, isAccepted }) => {
    const candidate = node.candidates.get(hash);
    if (candidate) candidate.verdict = isAccepted ? "accepted" : "refused";
  },
  extended: onExtended,
  committed: onCommitted,
  "allow-signing": (context) => {
    context.node.signingState = "allowed";
    if (!context.node.hasBegun) begin(context);
    castMissedNilVotes(context);
  },
  abstain: (context, { abstains }) => {
    context.node.abstains = abstains;
    if (context.node.hasBegun) castMissedNilVotes(context);
  },
};

function onCommitted(context: RuleContext, { height, appHash, updates }: Extract<Input, { type: "committed" }>): void {
  const { node } = context;
  const { deciding, chain } = node;
  const block = deciding && node.candidates.get(deciding.hash)?.block;
  if (!deciding || !block || height !== block.header.height) return;
  const { hash, isLive } = deciding;
  const commit = withLateVotes(node, deciding.commit);
  node.chain = extend(chain, { block, hash, commit }, { appHash, updates });
  updateEvidencePool(node, block.evidence.map(evidenceKey));
  for (const decision of [commit, block.lastCommit])
    if (decision) onDecided(node, decision, isLive && decision === commit);
  beginHeight(context);
}

/** Returns the chain's state after a committed block. Throws BftError `invalid` on an impossible validator update. */
export function extend(
  chain: ChainState,
  { block, hash, commit }: NonNullable<Batch["commit"]>,
  { appHash, updates }: Pick<Extract<Input, { type: "committed" }>, "appHash" | "updates">,
): ChainState {
  const { height, time } = block.header;
  const validators = withUpdates(rotate(chain.validators).set, updates);
  return { height, hash, time, appHash, commit, validators, lastValidators: chain.validators };
}

/** Adds the votes that came while the application was committing the block. */
function withLateVotes(node: Node, commit: Commit): Commit {
  const known = new Set(commit.signatures.map(({ validator }) => validator));
  const votes = node.rounds.get(commit.round)?.precommit.votesFor(commit.hash) ?? [];
  const late = votes
    .filter(({ validator }) => !known.has(validator))
    .map(({ validator, signature, extension }) => ({ validator, signature, ...(extension && { extension }) }));
  return { ...commit, signatures: [...commit.signatures, ...late] };
}

/** Records the evidence that a block contains, so that it is not proposed again, and drops what has expired. */
function updateEvidencePool(node: Node, evidenceIds: readonly string[]): void {
  const oldest = node.chain.height + 1 - node.config.evidenceHeights;
  for (const evidenceId of evidenceIds) node.committedEvidence.set(evidenceId, node.chain.height);
  for (const [evidenceId, height] of node.committedEvidence)
    if (height < oldest - node.config.evidenceHeights) node.committedEvidence.delete(evidenceId);
  for (const [evidenceId, { first }] of node.evidence)
    if (node.committedEvidence.has(evidenceId) || first.height < oldest) node.evidence.delete(evidenceId);
}

function beginHeight(context: RuleContext): void {
  const { node } = context;
  node.rotation = new ProposerRotation(node.chain.validators);
  node.round = -1;
  node.step = "pause";
  node.heightStartTick = node.ticks;
  node.locked = undefined;
  node.valid = undefined;
  node.deciding = undefined;
  node.ownVotes = [];
  for (const perHeight of [node.rounds, node.proposals, node.candidates, node.newestRounds, node.startedTimers])
    perHeight.clear();
  const nextHeightMessages = [...node.nextHeightMessages.values()];
  node.nextHeightMessages.clear();
  for (const height of node.fetchedBlocks.keys()) if (height <= node.chain.height) node.fetchedBlocks.delete(height);
  commitFetchedBlock(context);
  if (node.deciding) return;
  if (!resume(node)) pause(context);
  else if (node.hasBegun) begin(context);
  for (const { from, message } of nextHeightMessages) onMessage(context, from, message);
}
