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

/** What `ContractState.payouts` has for a number that is not paid. */
export const UNPAID = 0n;
/** What it has for a number that a contract of the first version has paid. Only the logs tell to whom. */
export const PAID_TO_SOMEBODY = 1n;

export interface ContractState {
  readonly payoutContract: PayoutContract;
  /** Its tBTC. */
  readonly held: bigint;
  readonly signers: Signers;
  /** For each number that was asked about: one of the constants above, or the fingerprint of what was paid. */
  readonly payouts: readonly bigint[];
}

/** The signatures are in the order of their signers. */
export type Signed<T> = T & { readonly signatures: readonly Bytes[] };

/** What one transaction does. */
export type PayoutJob =
  | { readonly payouts: readonly Signed<Withdrawal>[] }
  | { readonly handover: Signed<SignerHandover> };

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
 * Blocks are named by their numbers, so that answers from several nodes behind one address fit together. All methods
 * reject with MezoError `unreachable` if no answer comes, and `invalid` with the node's words if it refuses.
 */
export interface PayoutChain {
  /** Undefined if there is no such block yet. */
  block(tag: "latest" | "finalized"): Promise<Block | undefined>;
  /** At most a page of numbers. `accounts` may be signers. Undefined if the contract is newer than the block. */
  read(block: number, numbers: readonly bigint[], accounts: readonly string[]): Promise<ContractState | undefined>;
  /** Returns fingerprints by number, from block `to` back towards `floor`, as far as one request goes. */
  logs(floor: number, to: number): Promise<{ readonly from: number; readonly payouts: ReadonlyMap<bigint, bigint> }>;
  /** Returns which of these the contract would pay, one after the other. */
  dryRun(block: number, payouts: readonly Signed<Withdrawal>[]): Promise<readonly boolean[]>;
  /** Undefined if there is none. */
  account(block: number): Promise<FeeAccount | undefined>;
  tip(): Promise<bigint>;
  gas(job: PayoutJob): Promise<bigint>;
  /** Resolves with the nonce that the transaction has got, which differs only if others use the account too. */
  send(job: PayoutJob, offer: TransactionTerms): Promise<{ readonly nonce: number; readonly hash: string }>;
}
