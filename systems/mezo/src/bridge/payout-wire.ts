/** Converts the gRPC messages of the Ethereum sidecar's method `Payouts`, and checks those that arrive. */
import { refuse } from "../errors.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { PAGE_SIZE, PAYOUT_STATES, type PayoutsReport, type PayoutsRequest, type Signers } from "./payout-report.ts";

export interface WithdrawalMessage {
  readonly unlock_sequence: string;
  readonly recipient: Uint8Array;
  readonly amount: string;
  readonly signature: Uint8Array;
}

export interface RequestMessage {
  readonly signer: string;
  readonly validators: readonly string[];
  readonly withdrawals: readonly WithdrawalMessage[];
  readonly handover: {
    readonly accounts: readonly string[];
    readonly as_of: string;
    readonly signature: Uint8Array;
  } | null;
}

interface SignersMessage {
  readonly accounts: readonly string[];
  readonly threshold: number;
  readonly as_of: string;
}

export interface ReportMessage {
  readonly statuses: readonly {
    readonly state: string;
    readonly waits_for: string;
    readonly needs_signature: boolean;
    readonly is_spent: boolean;
  }[];
  readonly signers: SignersMessage | null;
  readonly final_signers: SignersMessage | null;
  readonly problems: readonly string[];
  readonly active: readonly string[];
  readonly silent: readonly string[];
}

const isNumber = (text: string): boolean => /^(0|[1-9]\d{0,76})$/.test(text);
const isAccount = (text: string): boolean => /^0x[0-9a-f]{40}$/.test(text);
const areAscending = (accounts: readonly string[]): boolean =>
  accounts.every((account, index) => isAccount(account) && account > (accounts[index - 1] ?? ""));

export const withdrawalMessage = (
  { sequence, recipient, amount }: Withdrawal,
  signature: Uint8Array = new Uint8Array(),
): WithdrawalMessage => ({ unlock_sequence: String(sequence), recipient, amount: String(amount), signature });

export function withdrawalOf({ unlock_sequence, recipient, amount }: WithdrawalMessage): Withdrawal {
  if (![unlock_sequence, amount].every(isNumber) || unlock_sequence === "0" || recipient.length !== 20)
    refuse("A withdrawal has a number, a recipient of 20 bytes, and an amount.");
  // Copy the bytes: a view would keep the whole request in memory.
  return { sequence: BigInt(unlock_sequence), recipient: Uint8Array.from(recipient), amount: BigInt(amount) };
}

export const requestMessage = ({ signer = "", validators, withdrawals, handover }: PayoutsRequest): RequestMessage => ({
  signer,
  validators,
  withdrawals: withdrawals.map((withdrawal) => withdrawalMessage(withdrawal, withdrawal.signature)),
  handover: handover
    ? { accounts: handover.accounts, as_of: String(handover.asOf), signature: handover.signature }
    : null,
});

export function requestOf({ signer, validators, withdrawals, handover }: RequestMessage): PayoutsRequest {
  if (withdrawals.length > PAGE_SIZE) refuse(`A request has at most ${PAGE_SIZE} withdrawals.`);
  if (!validators.every(isAccount) || (signer !== "" && !isAccount(signer)))
    refuse("An account is 0x and 40 digits in lower case.");
  if (handover && !(handover.accounts.length > 0 && areAscending(handover.accounts) && isNumber(handover.as_of)))
    refuse("A handover has accounts in rising order, and a time.");
  const copy = (signature: Uint8Array) => Uint8Array.from(signature);
  return {
    signer: signer || undefined,
    validators,
    withdrawals: withdrawals.map((message) => ({
      ...withdrawalOf(message),
      signature: message.signature.length > 0 ? copy(message.signature) : undefined,
    })),
    handover: handover
      ? { accounts: handover.accounts, asOf: BigInt(handover.as_of), signature: copy(handover.signature) }
      : undefined,
  };
}

const signersMessage = (signers: Signers | undefined): SignersMessage | null =>
  signers ? { accounts: signers.accounts, threshold: signers.threshold, as_of: String(signers.asOf) } : null;

export const reportMessage = ({
  statuses,
  signers,
  finalSigners,
  problems,
  active = [],
  silent = [],
}: PayoutsReport): ReportMessage => ({
  statuses: statuses.map(({ state, waitsFor, needsSignature, isSpent = false }) => ({
    state,
    waits_for: waitsFor,
    needs_signature: needsSignature,
    is_spent: isSpent,
  })),
  signers: signersMessage(signers),
  final_signers: signersMessage(finalSigners),
  active,
  silent,
  problems,
});

function signersOf(message: SignersMessage | null): Signers | undefined {
  if (!message) return undefined;
  const { accounts, threshold, as_of } = message;
  if (!areAscending(accounts) || !isNumber(as_of)) refuse("The Ethereum sidecar did not name the contract's signers.");
  return { accounts, threshold, asOf: BigInt(as_of) };
}

/** `count` is the number of withdrawals in the request. */
export function reportOf(
  { statuses, signers, final_signers, problems, active, silent }: ReportMessage,
  count: number,
): PayoutsReport {
  if (statuses.length !== count) refuse(`The Ethereum sidecar did not report on the ${count} requested withdrawals.`);
  return {
    statuses: statuses.map(({ state, waits_for, needs_signature, is_spent }) => ({
      state: PAYOUT_STATES.find((known) => known === state) ?? "unknown",
      waitsFor: waits_for,
      needsSignature: needs_signature,
      isSpent: is_spent,
    })),
    signers: signersOf(signers),
    finalSigners: signersOf(final_signers),
    active,
    silent,
    problems,
  };
}
