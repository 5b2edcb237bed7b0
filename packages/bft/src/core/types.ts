/**
 * Tendermint's data (votes, commits, blocks), the messages between peers, the state that is kept on disk, and the
 * interface between the core and its driver (`Input` and `Batch`). `core.ts` explains how the parts fit together.
 */
import type { Validator, ValidatorSet } from "./validators.ts";

/** Hashes and keys are hex, signatures and extensions base64: strings can be compared, used as keys, and sent as is. */
export type Hash = string;

/** If `hash` is undefined, this is a vote for no block. */
export interface Vote {
  readonly type: "prevote" | "precommit";
  readonly height: number;
  readonly round: number;
  readonly hash: Hash | undefined;
  readonly validator: string;
  readonly signature: string;
  /** The application's data in a precommit for a block. Signed separately, so the vote still counts without it. */
  readonly extension?: Extension | undefined;
}

export interface Extension {
  readonly data: string;
  readonly signature: string;
}

/** More than two thirds of the power precommitted this block in one round. */
export interface Commit {
  readonly height: number;
  readonly round: number;
  readonly hash: Hash;
  readonly signatures: readonly CommitSignature[];
}

export type CommitSignature = Pick<Vote, "validator" | "signature" | "extension">;

/** Two votes of one validator that contradict each other. */
export interface Evidence {
  readonly first: Vote;
  readonly second: Vote;
}

export interface Header {
  readonly height: number;
  /** Milliseconds since 1970, by the proposer's clock. Always later than the previous block's time. */
  readonly time: number;
  readonly proposer: string;
  readonly previous: Hash;
  /** The application's hash after the previous block. */
  readonly appHash: string;
  /** Hash of the validators that vote on this block. */
  readonly validators: Hash;
  readonly lastCommit: Hash;
  readonly evidence: Hash;
  readonly payload: Hash;
}

export interface Block {
  readonly header: Header;
  /** The commit for the previous block. Undefined at the first height. */
  readonly lastCommit: Commit | undefined;
  readonly evidence: readonly Evidence[];
  readonly payload: Uint8Array;
}

/** `validRound` is -1, or the round in which the block got two thirds of the prevotes; those are sent as `proof`. */
export interface Proposal {
  readonly height: number;
  readonly round: number;
  readonly validRound: number;
  readonly hash: Hash;
  readonly signature: string;
}

export type Message =
  | { readonly type: "vote"; readonly vote: Vote }
  | { readonly type: "proposal"; readonly proposal: Proposal; readonly block: Block; readonly proof: readonly Vote[] }
  | { readonly type: "block"; readonly block: Block }
  | { readonly type: "decided"; readonly block: Block; readonly commit: Commit }
  /** A node's status. Peers answer with what it lacks; nothing else is ever sent again. */
  | Status
  | { readonly type: "ask-proposal"; readonly height: number; readonly round: number }
  | { readonly type: "ask-block"; readonly height: number; readonly hash: Hash }
  | { readonly type: "ask-decided"; readonly height: number };

export interface Status {
  readonly type: "status";
  /** The height that is being decided. */
  readonly height: number;
  /** -1 between two heights. */
  readonly round: number;
  readonly hasProposal: boolean;
  /** Blocks of this height that the node can send. */
  readonly blocks: readonly Hash[];
  /** One digit per validator, in the set's order: 1 if the node has its vote of this round. */
  readonly prevotes: string;
  readonly precommits: string;
  /** The node waits between two heights, and needs no status from peers that do the same. Earlier versions omit it. */
  readonly isPaused?: boolean | undefined;
}

/** The chain after its last block. */
export interface ChainState {
  /** Height of the last block; `initialHeight - 1` before the first. */
  readonly height: number;
  readonly hash: Hash;
  readonly time: number;
  readonly appHash: string;
  /** The validators that vote on the next block, and those that voted on the last. */
  readonly validators: ValidatorSet;
  readonly lastValidators: ValidatorSet;
  /** Undefined before the first block. */
  readonly commit: Commit | undefined;
}

/** The progress of the height that is being decided, for diagnostics. */
export interface HeightState {
  readonly height: number;
  /** -1 between two heights. */
  readonly round: number;
  readonly step: string;
  /** The proposer of this round. */
  readonly proposer: string;
  readonly locked: Hash | undefined;
  readonly valid: Hash | undefined;
  /** This round and the one before. */
  readonly rounds: readonly {
    readonly round: number;
    readonly proposer: string;
    readonly proposal: Hash | undefined;
    readonly prevotes: readonly Vote[];
    readonly precommits: readonly Vote[];
  }[];
}

/** The last message signed (`text`). Invariant: (height, round, step) only grows, and is signed with one text only. */
export interface SignState {
  readonly height: number;
  readonly round: number;
  /** 1 proposal, 2 prevote, 3 precommit. */
  readonly step: number;
  readonly text: string;
  readonly signature: string;
}

/**
 * The state that must survive a crash. Without it a validator could contradict itself, or all validators could lose the
 * only block that they may still accept.
 */
export interface DurableState {
  readonly signed: SignState;
  /** This node's votes of the last two rounds. Peers that lag behind may need them, and they can't be signed again. */
  readonly votes: readonly Vote[];
  readonly locked: { readonly round: number; readonly hash: Hash } | undefined;
  readonly valid: ValidBlock | undefined;
}

/** The block that this node proposes again, with the prevotes that allow others to accept it. */
export interface ValidBlock {
  readonly round: number;
  readonly hash: Hash;
  readonly block: Block;
  readonly prevotes: readonly Vote[];
}

/** Hashing and signature checks. Both must be pure functions. */
export interface Crypto {
  hash(data: string | Uint8Array): Hash;
  verify(publicKey: string, text: string, signature: string): boolean;
}

export interface CoreConfig {
  readonly chainId: string;
  readonly crypto: Crypto;
  /** Without a key, this node follows the chain and does not vote. */
  readonly key?: { readonly publicKey: string; sign(text: string): string } | undefined;
  /** Each timeout is `baseMs + round * growthMs`. */
  readonly timeouts: Readonly<
    Record<"propose" | "prevote" | "precommit", { readonly baseMs: number; readonly growthMs: number }>
  >;
  /** CometBFT's `timeout_commit`: the pause before the next height, in which late precommits join the commit. */
  readonly pauseMs: number;
  /** How far clocks may differ, and how long a proposal may take to arrive. The latter grows by a tenth each round. */
  readonly clockPrecisionMs: number;
  readonly messageDelayMs: number;
  readonly maxPayloadBytes: number;
  /** Longer extensions are dropped. */
  readonly maxExtensionBytes: number;
  /** Evidence counts if its votes are at most this many heights old. */
  readonly evidenceHeights: number;
  /** CometBFT's `skip_timeout_commit`: the next height begins once every validator has signed the last block. */
  readonly skipsPause?: boolean | undefined;
  /** The number of heights that a validator sits out if its key signed one of that many last blocks. */
  readonly watchedHeights?: number | undefined;
  /** The peers that the operator has named. Unlike others, nobody can make up more of them. */
  readonly knownPeers?: readonly string[] | undefined;
}

export interface RestoredState {
  readonly chain: ChainState;
  readonly durable: DurableState | undefined;
  /** The highest height whose stored commit has a signature by this node's key; -1 if there is none. */
  readonly lastSeenSigning: number;
}

export interface Timer {
  readonly height: number;
  readonly round: number;
  readonly step: "pause" | "propose" | "prevote" | "precommit";
}

export type Input =
  /** The first input, given once. */
  | { readonly type: "start" }
  /** Comes every 100 to 500 ms. The node then tells peers its status. */
  | { readonly type: "tick" }
  | { readonly type: "message"; readonly from: string; readonly message: Message }
  | { readonly type: "timeout"; readonly timer: Timer }
  /** The application's answers to `Batch.prepare`, `process`, `extend` and `commit`. */
  | { readonly type: "prepared"; readonly request: PrepareRequest; readonly payload: Uint8Array }
  | { readonly type: "processed"; readonly hash: Hash; readonly isAccepted: boolean }
  | { readonly type: "extended"; readonly height: number; readonly round: number; readonly data: string }
  | {
      readonly type: "committed";
      readonly height: number;
      readonly appHash: string;
      readonly updates: readonly Validator[];
    }
  /** A person confirms that nothing else signs, or has signed, with this key at this height. */
  | { readonly type: "allow-signing" }
  /** Whether the application keeps this validator from signing. */
  | { readonly type: "abstain"; readonly abstains: boolean };

/** Asks the application for a payload. The answer's `lastCommit` omits extensions that the application rejects. */
export interface PrepareRequest {
  readonly height: number;
  readonly round: number;
  readonly time: number;
  readonly lastCommit: Commit | undefined;
}

/**
 * What must be done after one step. The driver handles the fields in the order given here.
 *
 * Durability: `save` must be durable, both the file and its folder, before any of `sends` is sent and before the next
 * step is taken. `commit` must be durable in the block store before the application is told of it.
 */
export interface Batch {
  /** Set if two thirds have committed another result than this node has. It must stop, and do nothing of the rest. */
  readonly divergence: string | undefined;
  readonly save: DurableState | undefined;
  /** Messages to send. If `to` is undefined, the message goes to every peer. */
  readonly sends: readonly { readonly to: string | undefined; readonly message: Message }[];
  readonly timers: readonly { readonly timer: Timer; readonly ms: number }[];
  readonly prepare: PrepareRequest | undefined;
  readonly process: readonly { readonly hash: Hash; readonly block: Block }[];
  readonly extend: { readonly height: number; readonly round: number; readonly hash: Hash } | undefined;
  readonly commit: { readonly block: Block; readonly hash: Hash; readonly commit: Commit } | undefined;
  /** Peers that need decided blocks, and the height from which on to send them. */
  readonly serve: readonly { readonly to: string; readonly height: number }[];
  /** New evidence, for the log. The core puts it into a proposal without further help. */
  readonly evidence: readonly Evidence[];
  /** Why this validator does not sign now. Reported once per height. */
  readonly refusal: string | undefined;
}
