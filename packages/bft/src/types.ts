/** The interface between a node and its application. */
import type { Block, ChainState, Commit, Evidence } from "./core/types.ts";
import type { Validator } from "./core/validators.ts";

/** The extension of a vote. The validator signed it, and `verifyVoteExtension` accepted it. */
export interface VoteExtension {
  readonly validator: Validator;
  readonly data: Uint8Array;
}

export interface ProposalContext {
  readonly height: bigint;
  /** Milliseconds since 1970. The same on every node, and later with each block. */
  readonly time: bigint;
  /** The vote extensions for the previous block. The same on every node, so a payload can be checked against them. */
  readonly extensions: readonly VoteExtension[];
  /** All validators that could vote for the previous block, for calculating shares of the voting power. */
  readonly voters: readonly Validator[];
}

export interface BlockContext extends ProposalContext {
  /** Public key of the validator that created the block. */
  readonly proposer: string;
}

/**
 * `evidence` names validators that voted twice. The same accusation may come more than once; it is identified by
 * validator, height, round and type.
 */
export interface CommitContext extends BlockContext {
  readonly evidence: readonly Evidence[];
  /** The validators that decided on this block. `validatorUpdates` are changes to this list. */
  readonly validators: readonly Validator[];
}

export interface CommitResult {
  /** Changes that take effect at the next height. Power 0 removes a validator. */
  readonly validatorUpdates?: readonly Validator[] | undefined;
  /** Identifies the whole state after this block. Must be the same on every node. */
  readonly appHash: Uint8Array;
}

export interface BroadcastContext {
  /**
   * Whether one of this node's peers may have no connection to the sender. Data that must reach every node should then
   * be broadcast again, once.
   */
  readonly needsRelay: boolean;
}

/** Snapshots of the application's whole state, for nodes that join late. */
export interface Snapshots {
  /**
   * Returns the newest snapshot, with the state after `height`, or undefined if there is none. The joining node
   * determines how fast its chunks are read. Blocks are committed in the meantime.
   */
  latest(): Promise<{ readonly height: bigint; readonly chunks: AsyncIterable<Uint8Array> } | undefined>;
  /**
   * Called when a peer looks or asks for a snapshot. Returns the height of the newest one if that is at least `minHeight`.
   * Otherwise it may begin to make one: the peer asks again.
   */
  prepare?(minHeight: bigint): Promise<bigint | undefined>;
  /**
   * Replaces the whole state by this snapshot and returns the hash of the new state. The next `commit` is for `height +
   * 1`. The chunks' boundaries may differ from those of `latest`. Don't trust the data before its hash equals
   * `appHash`, which validators have signed. The node compares the hash as well. If it differs, or if this rejects, the
   * node tries another snapshot.
   */
  restore(height: bigint, chunks: AsyncIterable<Uint8Array>, appHash: Uint8Array): Promise<Uint8Array>;
}

/**
 * The application that the chain serves. It normally gets each block once, but `commit` gets the last one again after a
 * crash. Answers must depend only on the arguments and the state, except for those of `prepareProposal` and
 * `extendVote`.
 */
export interface Application {
  /** Returns the next block's payload, of at most `maxBytes`. If this rejects or is late, another node proposes. */
  prepareProposal(context: ProposalContext & { readonly maxBytes: number }): Promise<Uint8Array>;
  /** Returns whether this node votes for the payload. */
  processProposal(
    payload: Uint8Array,
    context: BlockContext,
  ): Promise<{ readonly accept: boolean; readonly reason?: string }>;
  /** Whether there is nothing to decide. If so, the pause between two blocks lasts longer, up to `timing.idleMs`. */
  isIdle?(): boolean;
  /**
   * Returns the extension for this node's vote for a payload, which is named by its SHA-256. If this rejects or is
   * late, the vote has no extension.
   */
  extendVote?(height: bigint, payloadHash: Uint8Array): Promise<Uint8Array>;
  /** Whether the extension is acceptable. Refused extensions are left out of the next block, but their votes count. */
  verifyVoteExtension?(extension: Uint8Array, validator: Validator, height: bigint): Promise<boolean>;
  /**
   * Applies a final payload. The result must be durable when this resolves. Called for each height in order. After a
   * crash it is called again for the last one, and must then change nothing and return the same answer. If this
   * rejects, the node stops.
   */
  commit(payload: Uint8Array, context: CommitContext): Promise<CommitResult>;
  /**
   * Returns the last height whose state the application has, for example from a backup, or the genesis height if it has
   * none. Called if the node has no blocks. The node continues from there, once a peer has shown that block and its
   * signers. It then passes the block to `commit`, which must compare it with the state. Default: the genesis height.
   */
  lastHeight?(): Promise<bigint>;
  /**
   * Receives what another node's application sent with `Bft.broadcast`. Anybody who may connect can send anything, in
   * any order and repeatedly.
   */
  onBroadcast?(data: Uint8Array, context: BroadcastContext): void;
  /** @deprecated Use `onBroadcast`. */
  told?(data: Uint8Array): void;
  readonly snapshots?: Snapshots | undefined;
}

export interface StoredBlock {
  readonly block: Block;
  readonly commit: Commit;
  readonly before: ChainState;
}

export interface Key {
  /** 64 hex digits. */
  readonly publicKey: string;
  sign(data: Uint8Array): Buffer;
}
