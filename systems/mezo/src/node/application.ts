/**
 * The consensus application, like an ABCI app. Its payloads are whole EVM blocks. A validator executes each block
 * before it votes, so a block with wrong roots gets no votes, and every node has the state that the block's header
 * names.
 *
 * The bridge rides on consensus: validators put the deposits that they see on Ethereum into their vote extensions, and
 * the next block must begin with a system call that mints those on which the votes agree (see minting.ts).
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { DamageError } from "@coracle/base/integrity";
import type {
  Application,
  BftLogger,
  BlockContext,
  BroadcastContext,
  CommitContext,
  CommitResult,
  ProposalContext,
} from "@coracle/bft";
import {
  type Address,
  areEqual,
  type Block,
  type Candidate,
  type Chain,
  type ChainNode,
  EvmError,
  encodeBlock,
  type Hash,
  hashHeader,
  type StateReader,
  type SystemCall,
  toHex,
} from "@coracle/evm";
import type { Votes } from "../bridge/agreement.ts";
import { decodeExtension, factsIn } from "../bridge/extension.ts";
import { MezoError } from "../errors.ts";
import { addresses } from "../precompiles/addresses.ts";
import { isActive, schedulesUnknownRule } from "../precompiles/rules.ts";
import { beginsWithSystemCall, mintsOnlyDeposits, recordingCall, surplusOf, systemCallAfter } from "./minting.ts";
import { RULES_SIGNAL } from "./rule-signals.ts";
import { changesOf, operatorOf } from "./validators.ts";

/** Room for the parts of a block that are not from the pool: the header, RLP list prefixes, and the system call. */
const RESERVED_BYTES = 4096;

/** The problem of a node that can't execute a decided block. */
export const DIVERGED = "it gives another result than two thirds of the validators have committed";

export interface ApplicationOptions {
  /** Named as damaged if a decided block does not fit the chain. */
  readonly chainDir: string;
  readonly node: ChainNode;
  /** Handles a transaction that a peer has sent. `senderOf` knows senders that were recovered for a proposal. */
  readonly submit: (raw: Uint8Array, senderOf: (hash: Hash) => Address | undefined, context: BroadcastContext) => void;
  /** The key with which this node votes while the state lists it as a validator. */
  readonly publicKey: string;
  /** The chain's revision: the last number of its id, which rises with each restore. Default: 1. */
  readonly revision?: number;
  /** Whether the revision's first block pauses withdrawals. */
  readonly beginsPaused?: boolean;
  /** Returns this node's vote extension for a block, given the state after that block. Default: no extension. */
  readonly extensionAfter?: ((state: StateReader) => Uint8Array) | undefined;
  readonly logger?: BftLogger | undefined;
}

/** The header's fields that the proposer can't choose. */
interface FixedHeaderFields {
  readonly timestamp: bigint;
  readonly coinbase: Uint8Array;
  readonly prevRandao: Uint8Array;
  readonly gasLimit: bigint;
}

/** A block that builds on the head and was executed by this node. */
interface ExecutedCandidate {
  readonly candidate: Candidate;
  /** The coins that the block creates out of nothing; see `surplusOf`. */
  readonly surplus: bigint;
}

export class EvmApplication implements Application {
  readonly #options: ApplicationOptions;
  /** Executed blocks by the SHA-256 of their payload, in hex. */
  readonly #executed = new Map<string, ExecutedCandidate>();
  /**
   * The senders of proposed transactions that were not in the pool, by hash. Under load a proposal overtakes the peers'
   * broadcasts, and recovering a sender costs more than executing a transfer.
   */
  readonly #senders = new Map<string, Address>();
  #surplus = 0n;
  #lastRuleWarning: string | undefined;

  constructor(options: ApplicationOptions) {
    this.#options = options;
  }

  get #chain(): Chain {
    return this.#options.node.chain;
  }

  /** Coins that blocks have created out of nothing (lost, if negative) since the start. 0 unless there is a bug. */
  get surplus(): bigint {
    return this.#surplus;
  }

  async prepareProposal(context: ProposalContext & { readonly maxBytes: number }): Promise<Uint8Array> {
    const { node, publicKey } = this.#options;
    const systemCall = this.#requiredSystemCall(context);
    const template = { ...this.#fixedHeaderFields(context.time, publicKey), ...(systemCall && { systemCall }) };
    const build = (maxBytes: number): Uint8Array | undefined => {
      const candidate = node.build({ ...template, extraData: RULES_SIGNAL, maxBytes });
      if (this.#schedulesUnknownRule(candidate)) return void this.#dropSchedulers(candidate);
      const payload = encodeBlock(candidate.block);
      return this.#cacheExecuted(payload, candidate).surplus > 0n ? undefined : payload;
    };
    // No validator accepts a block that creates coins out of nothing. So try again without the pool's transactions: the
    // chain continues, and the log shows why they wait.
    const payload = build(context.maxBytes - RESERVED_BYTES) ?? build(0);
    if (payload) return payload;
    throw new MezoError("invalid", "The coins in this block don't add up, even without transactions.");
  }

  async processProposal(
    payload: Uint8Array,
    context: BlockContext,
  ): Promise<{ readonly accept: boolean; readonly reason?: string }> {
    try {
      const { candidate, surplus } = this.#execute(payload);
      const reason =
        headerMismatch(candidate.block, this.#fixedHeaderFields(context.time, context.proposer)) ??
        (beginsWithSystemCall(candidate.block.transactions, this.#requiredSystemCall(context))
          ? undefined
          : "it does not begin with the system call that mints the deposits that two thirds of the validators have seen, or records the new revision") ??
        (this.#schedulesUnknownRule(candidate) ? "it schedules a rule that this version lacks" : undefined) ??
        (surplus > 0n ? `it makes ${surplus} abtc out of nothing` : undefined);
      return reason === undefined ? { accept: true } : { accept: false, reason };
    } catch (error) {
      if (error instanceof EvmError) return { accept: false, reason: error.message };
      throw error;
    }
  }

  async extendVote(_height: bigint, payloadHash: Uint8Array): Promise<Uint8Array> {
    const voted = this.#executed.get(Buffer.from(payloadHash).toString("hex"));
    return (voted && this.#options.extensionAfter?.(voted.candidate.state.reader)) ?? new Uint8Array();
  }

  async verifyVoteExtension(extension: Uint8Array): Promise<boolean> {
    return factsIn(extension) ? this.#recordsContract : decodeExtension(extension) !== undefined;
  }

  async commit(
    payload: Uint8Array,
    { height, evidence, validators }: Pick<CommitContext, "height" | "evidence" | "validators">,
  ): Promise<CommitResult> {
    const chain = this.#chain;
    const executed = this.#executed.get(payloadKey(payload));
    const block = executed?.candidate.block ?? this.#decode(payload);
    const { header } = block;
    const hash = hashHeader(header);
    if (header.number !== height)
      throw new MezoError(
        "invalid",
        `Block ${header.number} was agreed on at height ${height}. Is the genesis file the right one?`,
      );
    const parentState = chain.reader.state(header.parentHash);
    // After a crash, the last block may already be on the chain.
    if (!areEqual(chain.headHash, hash)) {
      const { candidate, surplus } = executed ?? this.#cacheExecuted(payload, this.#checkDecided(block));
      assert(mintsOnlyDeposits(chain.state, candidate), "A block must mint no more than the deposits that it lists.");
      this.#surplus += surplus;
      chain.add(candidate);
    }
    await chain.flush();
    for (const { first } of evidence) this.#logDoubleVote(first);
    this.#warnOfUnknownRule();
    this.#executed.clear();
    this.#senders.clear();
    return { appHash: hash, validatorUpdates: changesOf(validators, parentState, chain.state) };
  }

  /** Handles a transaction that another node has received. */
  onBroadcast(raw: Uint8Array, context: BroadcastContext): void {
    this.#options.submit(raw, (hash) => this.#senders.get(toHex(hash)), context);
  }

  /**
   * Only logs the double vote: as in mezod, nobody loses coins for it. The validator pool's owner decides what to do,
   * because they may know whether it was a mistake.
   */
  #logDoubleVote({ validator, height, round }: CommitContext["evidence"][number]["first"]): void {
    const operator = toHex(operatorOf(this.#chain.state, validator) ?? new Uint8Array());
    this.#options.logger?.warn(
      { validator, operator, height, round },
      "a validator voted twice: its key is used in two places, or it cheats. mezod poa kick removes it",
    );
  }

  /**
   * Such a block gets no vote from this validator. So a rule is scheduled only if more than two thirds have it, and a
   * wrong number in the owner's call can't halt the chain for good. If the others decide on the block, it is committed.
   */
  #schedulesUnknownRule({ state }: Candidate): boolean {
    return schedulesUnknownRule(this.#chain.state, state.reader);
  }

  /** They would keep all other transactions out of this validator's blocks. */
  #dropSchedulers({ block, receipts }: Candidate): void {
    for (const [index, transaction] of block.transactions.entries()) {
      if (!receipts[index]?.logs.some(({ address }) => toHex(address) === addresses.upgrade)) continue;
      this.#options.node.pool.remove(transaction);
      this.#options.logger?.warn(
        { hash: toHex(transaction.hash) },
        "dropped a transaction that schedules an unknown rule",
      );
    }
  }

  #warnOfUnknownRule(): void {
    const warning = this.#chain.forks.unknownRule?.message;
    if (warning && warning !== this.#lastRuleWarning) this.#options.logger?.warn({}, warning);
    this.#lastRuleWarning = warning;
  }

  /** Two thirds have executed the block and found it valid. If it fails here, then this node is wrong. */
  #checkDecided(block: Block): Candidate {
    try {
      return this.#chain.check(block);
    } catch (cause) {
      if (!(cause instanceof EvmError && cause.code === "invalid-block")) throw cause;
      this.#options.logger?.warn({ reason: cause.message }, "a decided block is not valid on this node");
      throw new DamageError({ file: this.#options.chainDir, problem: DIVERGED }, { cause });
    }
  }

  #requiredSystemCall(votes: Votes): SystemCall | undefined {
    const call = systemCallAfter(
      this.#chain.state,
      votes,
      BigInt(this.#options.revision ?? 1),
      this.#options.beginsPaused,
    );
    return call ?? (this.#recordsContract ? recordingCall(votes) : undefined);
  }

  /** Votes are checked while the next block is made, so the head is the block that they are for. */
  get #recordsContract(): boolean {
    return isActive(this.#chain.state, "bridge-contract", this.#chain.head.number);
  }

  #execute(payload: Uint8Array): ExecutedCandidate {
    const cached = this.#executed.get(payloadKey(payload));
    if (cached) return cached;
    const candidate = this.#chain.check(this.#decode(payload));
    for (const { hash, sender } of candidate.block.transactions)
      if (!this.#options.node.pool.get(hash)) this.#senders.set(toHex(hash), sender);
    return this.#cacheExecuted(payload, candidate);
  }

  /** Decodes from a plain Uint8Array, because decoding makes many slices, and a Buffer's are several times slower. */
  #decode({ buffer, byteOffset, length }: Uint8Array): Block {
    return this.#options.node.decodeBlock(new Uint8Array(buffer, byteOffset, length));
  }

  #cacheExecuted(payload: Uint8Array, candidate: Candidate): ExecutedCandidate {
    const surplus = surplusOf(this.#chain.state, candidate);
    const executed = { candidate, surplus };
    this.#executed.set(payloadKey(payload), executed);
    if (surplus !== 0n)
      this.#options.logger?.warn(
        { height: Number(candidate.block.header.number), surplus: String(surplus) },
        "THE BTC SUPPLY DOES NOT ADD UP: accounts have another sum than what the bridge brought less what left and was burnt. Please report this block",
      );
    return executed;
  }

  #fixedHeaderFields(time: bigint, proposer: string): FixedHeaderFields {
    const { head, headHash, state } = this.#chain;
    const seconds = time / 1000n;
    return {
      timestamp: seconds > head.timestamp ? seconds : head.timestamp + 1n,
      coinbase: operatorOf(state, proposer) ?? new Uint8Array(20),
      // Validators must agree on every byte, so this is not random. The parent's hash leaves the proposer no choice.
      prevRandao: headHash,
      gasLimit: head.gasLimit,
    };
  }
}

const payloadKey = (payload: Uint8Array): string => createHash("sha256").update(payload).digest("hex");

/** Returns what is wrong with the fields that the proposer can't choose, or undefined. */
function headerMismatch({ header, withdrawals = [] }: Block, expected: FixedHeaderFields): string | undefined {
  if (header.timestamp !== expected.timestamp) return `its time is ${header.timestamp}, not ${expected.timestamp}`;
  if (header.gasLimit !== expected.gasLimit) return `its gas limit is ${header.gasLimit}, not ${expected.gasLimit}`;
  if (!areEqual(header.coinbase, expected.coinbase)) return "its fees go to somebody else than its proposer";
  if (!areEqual(header.mixHash, expected.prevRandao)) return "its mixHash is not the parent's hash";
  // Withdrawals come from Ethereum's beacon chain, which does not exist here.
  if (withdrawals.length > 0) return "it pays withdrawals of a beacon chain";
  if (header.parentBeaconBlockRoot?.some((byte) => byte !== 0)) return "it names a block of a beacon chain";
  return undefined;
}
