/** The messages about withdrawals between a validator and its Ethereum sidecar. Accounts are lower-case 0x hex. */
import type { Bytes } from "@coracle/evm";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import type { SignerHandover } from "./attestation.ts";

/** The maximum number of withdrawals in a request, and in one call to Ethereum. */
export const PAGE_SIZE = 500;

/** The accounts whose signatures the contract accepts. */
export interface Signers {
  /** Sorted ascending. Contract version 1 can't list its signers, so these are the candidates that it confirmed. */
  readonly accounts: readonly string[];
  readonly threshold: number;
  /** The time of the last change of signers (handover), or 0. */
  readonly asOf: bigint;
}

export interface PayoutsRequest {
  /** The account that has made the signatures. */
  readonly signer?: string | undefined;
  /** The accounts of all validators. */
  readonly validators: readonly string[];
  readonly withdrawals: readonly (Withdrawal & { readonly signature?: Bytes | undefined })[];
  readonly handover?: (SignerHandover & { readonly signature: Bytes }) | undefined;
}

export const PAYOUT_STATES = ["unknown", "waiting", "sent", "stuck", "paid"] as const;

export interface PayoutStatus {
  /** `unknown` until the sidecar has asked Ethereum. `paid`: in a final block, with this recipient and amount. */
  readonly state: (typeof PAYOUT_STATES)[number];
  readonly waitsFor: string;
  /** Whether the sidecar could use a signature of the request's signer, and has none. */
  readonly needsSignature: boolean;
  /** Set if the state is `unknown` only because no log has named the recipient of the finalized payout yet. */
  readonly isSpent?: boolean;
}

/** The sidecar's cached knowledge. It never waits for Ethereum before it answers. */
export interface PayoutsReport {
  /** One for each withdrawal of the request. */
  readonly statuses: readonly PayoutStatus[];
  /** In the newest block, and in the newest final one. Undefined until they were read. */
  readonly signers?: Signers | undefined;
  readonly finalSigners?: Signers | undefined;
  /** The signers that were heard from in the last two minutes, and those that weren't. At first some are neither. */
  readonly active?: readonly string[];
  readonly silent?: readonly string[];
  /** Why the sidecar can't pay, and what to do. */
  readonly problems: readonly string[];
}

/** More than two thirds, as in the contract. */
export const thresholdOf = (count: number): number => Math.floor((count * 2) / 3) + 1;

export function pagesOf<T>(items: readonly T[]): readonly (readonly T[])[] {
  const length = Math.max(1, Math.ceil(items.length / PAGE_SIZE));
  return Array.from({ length }, (_, index) => items.slice(index * PAGE_SIZE, (index + 1) * PAGE_SIZE));
}
