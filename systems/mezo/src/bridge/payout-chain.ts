/**
 * The interface to Ethereum that paying out withdrawals needs. `payout-rpc.ts` implements it over JSON-RPC, and the
 * simulation with a model.
 */
import type { Bytes } from "@coracle/evm";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import type { PayoutContract, SignerHandover } from "./attestation.ts";
import type { Fees } from "./fees.ts";
import type { Signers } from "./payout-report.ts";

export interface Block {
  readonly number: number;
  readonly baseFee: bigint;
}

/** The value in `ContractState.payouts` for a sequence number that is not paid. */
export const UNPAID = 0n;
/** The value for a sequence number that version 1 of the contract has paid. Only the logs tell to whom. */
export const PAID_TO_SOMEBODY = 1n;

export interface ContractState {
  readonly payoutContract: PayoutContract;
  readonly tbtcBalance: bigint;
  readonly signers: Signers;
  /** Set if the block's state is pruned, and `signers` have taken over since. */
  readonly hasLaterSigners?: boolean;
  /** For each requested sequence number: one of the constants above, or the hash of the paid recipient and amount. */
  readonly payouts: readonly bigint[];
}

/** The signatures are in the order of their signers. */
export type Signed<T> = T & { readonly signatures: readonly Bytes[] };

/** What one transaction does. */
export type PayoutJob =
  { readonly payouts: readonly Signed<Withdrawal>[] } | { readonly handover: Signed<SignerHandover> };

/** The account that pays Ethereum's fees. */
export interface FeeAccount {
  readonly address: string;
  /** The nonce of its first transaction that is not mined yet. */
  readonly nonce: number;
  readonly balance: bigint;
}

export interface TransactionTerms extends Fees {
  readonly nonce: number;
  readonly gas: bigint;
}

/**
 * Blocks are named by number, so that answers from several nodes behind one URL are consistent. All methods reject with
 * MezoError `unreachable` if no answer comes, and `invalid` with the node's message if it refuses.
 */
export interface PayoutChain {
  /** Undefined if there is no such block yet. */
  block(tag: "latest" | "finalized"): Promise<Block | undefined>;
  /** Takes at most `PAGE_SIZE` sequence numbers. Undefined before the deployment. */
  readContractState(
    block: number,
    sequenceNumbers: readonly bigint[],
    candidateSigners: readonly string[],
  ): Promise<ContractState | undefined>;
  /** Makes one request for logs, from block `to` backwards. Maps sequence numbers to hashes of recipient and amount. */
  logs(
    lowestBlock: number,
    to: number,
  ): Promise<{ readonly from: number; readonly payouts: ReadonlyMap<bigint, bigint> }>;
  /** Simulates the payouts in order, and returns for each whether it would succeed. */
  dryRun(block: number, payouts: readonly Signed<Withdrawal>[]): Promise<readonly boolean[]>;
  /** Undefined if the sidecar has no account for fees. */
  account(block: number): Promise<FeeAccount | undefined>;
  suggestedPriorityFee(): Promise<bigint>;
  estimateGas(job: PayoutJob): Promise<bigint>;
  /** Resolves with the actual nonce, which differs from the given one only if others share the account. */
  send(job: PayoutJob, terms: TransactionTerms): Promise<{ readonly nonce: number; readonly hash: string }>;
}
