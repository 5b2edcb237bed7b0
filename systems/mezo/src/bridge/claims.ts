/**
 * The Ethereum sidecar's record of a withdrawal that validators want paid: their signatures, and its payout's progress.
 */
import { btc } from "@coracle/bridge";
import { type Bytes, keccak256 } from "@coracle/evm";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { fingerprintOf } from "./attestation.ts";
import { PAID_TO_SOMEBODY, type Signed, UNPAID } from "./payout-chain.ts";
import type { PayoutStatus, Signers } from "./payout-report.ts";

export class PayoutClaim {
  readonly withdrawal: Withdrawal;
  /** By their signers. */
  readonly signatures = new Map<string, Bytes>();
  /** When a validator has first and last asked about it. */
  readonly firstAskedAt: number;
  askedAt: number;
  /** What was paid under its number, in the newest block and in a final one. Undefined until that was read. */
  latest: bigint | undefined;
  final: bigint | undefined;
  /** A final block in which it was not paid, or 0. */
  unpaidAt = 0;
  /** Whether the search for the log of its payout has begun. Most are found at once. */
  isLogSearchStarted = false;
  /** Set if the contract did not pay it in the last dry run. */
  refused: { readonly block: number; readonly held: bigint } | undefined;

  constructor(withdrawal: Withdrawal, now: number) {
    this.withdrawal = withdrawal;
    this.firstAskedAt = now;
    this.askedAt = now;
  }

  /** Whether its number was paid in a final block, so that the contract has nothing new to say. */
  get isSettled(): boolean {
    return this.final !== undefined && this.final !== UNPAID;
  }

  get isOpen(): boolean {
    return this.latest === UNPAID && !this.isSettled;
  }

  countOf({ accounts }: Signers): number {
    return accounts.filter((account) => this.signatures.has(account)).length;
  }

  /** Returns it with as many signatures as the contract needs; each further one would cost gas. */
  signedBy({ accounts, threshold }: Signers): Signed<Withdrawal> {
    const signatures = accounts.flatMap((account) => this.signatures.get(account) ?? []);
    return { ...this.withdrawal, signatures: signatures.slice(0, threshold) };
  }
}

export interface PayoutContext {
  readonly signers: Signers | undefined;
  /** The hash of the transaction that waits for a block, if it pays this withdrawal. */
  readonly sentIn: string | undefined;
  /** Why the sidecar can pay nothing. */
  readonly problem: string | undefined;
}

type Progress = Omit<PayoutStatus, "needsSignature">;
const UNKNOWN: Progress = { state: "unknown", waitsFor: "" };

export function progressOf(claim: PayoutClaim, { signers, sentIn, problem }: PayoutContext): Progress {
  const { withdrawal, latest, final, refused } = claim;
  if (claim.isSettled && final !== PAID_TO_SOMEBODY) {
    if (final === fingerprintOf(keccak256(withdrawal.recipient), withdrawal.amount))
      return { state: "paid", waitsFor: "" };
    return {
      state: "stuck",
      waitsFor:
        "the operator, who must pay it and list it in bridge.settled-withdrawals: the contract has paid its number to another withdrawal, which the chain has lost in a restore",
    };
  }
  if (claim.isLogSearchStarted) return { ...UNKNOWN, isSpent: true };
  if (!signers || latest === undefined) return UNKNOWN;
  if (!claim.isOpen) {
    // Until more is known, this may be a payout of long ago.
    if (final !== UNPAID && claim.unpaidAt === 0) return UNKNOWN;
    return { state: "sent", waitsFor: "the payout of its number to be final on Ethereum" };
  }
  const count = claim.countOf(signers);
  if (count < signers.threshold)
    return { state: "waiting", waitsFor: `signatures of validators: it has ${count} of ${signers.threshold}` };
  if (refused) {
    const waitsFor =
      refused.held < withdrawal.amount
        ? `more tBTC in the bridge's contract, which has ${btc(refused.held)}`
        : "the token to allow the transfer to its recipient";
    return { state: "stuck", waitsFor };
  }
  const state = sentIn === undefined ? "waiting" : "sent";
  if (problem) return { state, waitsFor: "the sidecar, which can't pay; the bridge's status says why" };
  return { state, waitsFor: sentIn ? `a block of Ethereum with ${sentIn}` : "the sidecar's next transaction" };
}

/** The code that creates a batch has at most 49,152 bytes, and a transaction at most 2^24 gas. */
const MAX_BATCH_BYTES = 40_000;
const MAX_BATCH = 50;
const BYTES_WITHOUT_SIGNATURES = 500;
/** A payout that was refused is tried again after this many blocks. */
const RETRY_BLOCKS = 5;

/** Returns what to try next: the oldest of those that were never refused, and then the others in turn. */
export function nextBatch(claims: Iterable<PayoutClaim>, signers: Signers, block: number): readonly PayoutClaim[] {
  const size = Math.min(MAX_BATCH, MAX_BATCH_BYTES / (BYTES_WITHOUT_SIGNATURES + 65 * signers.threshold));
  const triedAt = ({ refused }: PayoutClaim): number => refused?.block ?? -RETRY_BLOCKS;
  return [...claims]
    .filter((claim) => claim.isOpen && claim.countOf(signers) >= signers.threshold)
    .filter((claim) => block >= triedAt(claim) + RETRY_BLOCKS)
    .sort((a, b) => triedAt(a) - triedAt(b) || Number(a.withdrawal.sequence - b.withdrawal.sequence))
    .slice(0, size);
}
