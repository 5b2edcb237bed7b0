/** The state of the Tendermint state machine (`core.ts`), and the effects that its current step has collected. */
import type {
  Batch,
  Block,
  ChainState,
  Commit,
  CoreConfig,
  DurableState,
  Evidence,
  Hash,
  Message,
  PrepareRequest,
  Proposal,
  SignState,
  Timer,
  ValidBlock,
  Vote,
} from "./types.ts";
import { hasTwoThirds, type ProposerRotation, powerOf } from "./validators.ts";
import { VoteSet } from "./votes.ts";

export interface RoundVotes {
  readonly prevote: VoteSet;
  readonly precommit: VoteSet;
}

/** A valid successor of the last block, and whether the application, which is asked only once, accepts it. */
export interface CandidateBlock {
  readonly block: Block;
  verdict: "not asked" | "asked" | "accepted" | "refused";
}

/** `isTimely`: the block's time was close to this node's clock when the proposal arrived. */
export interface ReceivedProposal {
  readonly proposal: Proposal;
  readonly proof: readonly Vote[];
  readonly isTimely: boolean;
}

/**
 * Invariants: (1) the height being decided is `chain.height + 1`; (2) `round` is -1 during a pause and only grows
 * within a height; (3) `valid.round` is at least `locked.round`; (4) `candidates` holds only blocks that extend
 * `chain`.
 */
export interface Node {
  readonly config: CoreConfig;
  chain: ChainState;
  rotation: ProposerRotation;
  round: number;
  step: "pause" | "propose" | "prevote" | "precommit" | "commit";
  readonly rounds: Map<number, RoundVotes>;
  readonly proposals: Map<number, ReceivedProposal>;
  readonly candidates: Map<Hash, CandidateBlock>;
  /** The newest round in which each validator voted. */
  readonly newestRounds: Map<string, number>;
  /** Whether a validator has voted in a later round than this node's since the skip rule last ran. */
  isBehind: boolean;
  /** Timers that were started in this round. Each starts only once a round. */
  readonly startedTimers: Set<"prevote" | "precommit">;
  locked: { readonly round: number; readonly hash: Hash } | undefined;
  valid: ValidBlock | undefined;
  /** The decided block that the application is committing. `isLive`: it was decided by votes, and not fetched. */
  deciding: { readonly hash: Hash; readonly commit: Commit; readonly isLive: boolean } | undefined;

  signed: SignState | undefined;
  /** The sign state at the start, until the chain reaches its height. That takes a while if blocks were lost. */
  resumable: DurableState | undefined;
  ownVotes: readonly Vote[];
  /** `allowed`: may sign. `syncing`: catches up after a start. `stale`: its sign state may be old (`signer.ts`). */
  signingState: "allowed" | "syncing" | "stale";
  /** Whether the application keeps this validator from signing, whatever `signingState` says. */
  abstains?: boolean;
  /** Whether this node takes part in rounds. It does not while it syncs after a start. */
  hasBegun: boolean;
  /** Progress towards signing again: ticks while `syncing`, heights while `stale`. */
  signingProgress: number;
  /** What peers reported about their heights since the last tick. */
  peerProgress: "level" | "ahead" | undefined;
  /** The last status of each of `config.knownPeers`. */
  readonly knownStatuses: Map<string, { readonly height: number; readonly tick: number }>;
  /** The height for which a refusal to sign was last logged. */
  refusalReportedAt: number;

  /** Pending evidence, and the heights at which evidence was committed. Both by `evidenceKey`. */
  readonly evidence: Map<string, Evidence>;
  readonly committedEvidence: Map<string, number>;
  /** Messages that came early for the next height: its first proposal, and one vote per type and validator. */
  readonly nextHeightMessages: Map<string, { readonly from: string; readonly message: Message }>;
  /** Blocks of later heights that were fetched ahead. */
  readonly fetchedBlocks: Map<number, { readonly block: Block; readonly commit: Commit }>;
  ticks: number;
  /** The requests that peers have made since the last tick. Each peer gets one answer of each type per tick. */
  readonly answeredRequests: Set<string>;
  /** The tick at which this height began. */
  heightStartTick: number;
  /** The last request for a proposal or block, so that it is not repeated before it times out. */
  lastRequest: { readonly json: string; readonly to: string; readonly tick: number } | undefined;
}

export interface RuleContext {
  readonly node: Node;
  readonly now: number;
  readonly out: PendingEffects;
}

export class PendingEffects implements Batch {
  divergence: string | undefined;
  save: Batch["save"];
  readonly sends: { readonly to: string | undefined; readonly message: Message }[] = [];
  readonly timers: { readonly timer: Timer; readonly ms: number }[] = [];
  prepare: PrepareRequest | undefined;
  readonly process: { readonly hash: Hash; readonly block: Block }[] = [];
  extend: Batch["extend"];
  commit: Batch["commit"];
  readonly serve: { readonly to: string; readonly height: number }[] = [];
  readonly evidence: Evidence[] = [];
  refusal: string | undefined;
}

export const heightOf = (node: Node): number => node.chain.height + 1;

/** Whether votes of this power decide the current height. */
export const isQuorum = (node: Node, power: number): boolean => hasTwoThirds(power, node.chain.validators.total);

export function votesOf(node: Node, round: number): RoundVotes {
  const known = node.rounds.get(round);
  if (known) return known;
  const weigh = (validator: string) => weightOf(node, validator);
  const votes = { prevote: new VoteSet(weigh), precommit: new VoteSet(weigh) };
  node.rounds.set(round, votes);
  return votes;
}

export const weightOf = (node: Node, validator: string): number => powerOf(node.chain.validators, validator);

export const send = ({ out }: RuleContext, message: Message, to?: string): void => {
  out.sends.push({ to, message });
};
