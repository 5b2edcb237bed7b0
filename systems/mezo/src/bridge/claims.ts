/** The Ethereum sidecar's record of a withdrawal that validators want paid: signatures, and the payout's progress. */
import assert from "node:assert/strict";
import { btc } from "@coracle/bridge";
import { type Bytes, keccak256 } from "@coracle/evm";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { fingerprintOf } from "./attestation.ts";
import { PAID_TO_SOMEBODY, type Signed, UNPAID } from "./payout-chain.ts";
import type { PayoutStatus, Signers } from "./payout-report.ts";

export class PayoutClaim {
  readonly withdrawal: Withdrawal;
  /** By signer address. */
  readonly signatures = new Map<string, Bytes>();
  /** When a validator first and last asked about the withdrawal. */
  readonly firstAskedAt: number;
  askedAt: number;
  /**
   * The contract's record at each block tag, once read: `UNPAID`, a hash of the recipient and amount that were paid (a
   * "fingerprint"), or `PAID_TO_SOMEBODY` if version 1 of the contract paid, which left those only in a log.
   */
  latest: bigint | undefined;
  final: bigint | undefined;
  /** A finalized block in which the withdrawal was still unpaid, or 0. */
  unpaidAt = 0;
  /** Whether the search for the payout's log has begun. Most logs are found at once. */
  isLogSearchStarted = false;
  /** Set if the last dry run of the payout failed: the block, and the contract's balance then. */
  refused: { readonly block: number; readonly tbtcBalance: bigint } | undefined;

  constructor(withdrawal: Withdrawal, now: number) {
    this.withdrawal = withdrawal;
    this.firstAskedAt = now;
    this.askedAt = now;
  }

  /** Whether the sequence number was paid in a finalized block, so that the contract's record can't change any more. */
  get isSettled(): boolean {
    return this.final !== undefined && this.final !== UNPAID;
  }

  get isOpen(): boolean {
    return this.latest === UNPAID && !this.isSettled;
  }

  signatureCount({ accounts }: Signers): number {
    return accounts.filter((account) => this.signatures.has(account)).length;
  }

  /** Returns the withdrawal with exactly the required number of signatures; each further one would cost gas. */
  signedBy({ accounts, threshold }: Signers): Signed<Withdrawal> {
    const signatures = accounts.flatMap((account) => this.signatures.get(account) ?? []);
    assert(this.isOpen && signatures.length >= threshold, "Only an unpaid withdrawal with enough signatures is sent.");
    return { ...this.withdrawal, signatures: signatures.slice(0, threshold) };
  }
}

export interface PayoutContext {
  readonly signers: Signers | undefined;
  /** The hash of the pending transaction, if it pays this withdrawal. */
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
        "the operator, who must pay it (mezod settle-withdrawal): it was cancelled, or the contract has paid its number to another withdrawal, which the chain has lost in a restore",
    };
  }
  // The sequence number was paid, but the log that says to whom has not been found yet.
  if (claim.isLogSearchStarted) return { ...UNKNOWN, isSpent: true };
  if (!signers || latest === undefined) return UNKNOWN;
  if (!claim.isOpen) {
    // Until more is known, this may be a payout of long ago.
    if (final !== UNPAID && claim.unpaidAt === 0) return UNKNOWN;
    return { state: "sent", waitsFor: "the payout of its number to be final on Ethereum" };
  }
  const count = claim.signatureCount(signers);
  if (count < signers.threshold)
    return { state: "waiting", waitsFor: `signatures of validators: it has ${count} of ${signers.threshold}` };
  if (refused) {
    const waitsFor =
      refused.tbtcBalance < withdrawal.amount
        ? `more tBTC in the bridge's contract, which has ${btc(refused.tbtcBalance)}`
        : "the token to allow the transfer to its recipient";
    return { state: "stuck", waitsFor };
  }
  const state = sentIn === undefined ? "waiting" : "sent";
  if (problem) return { state, waitsFor: "the sidecar, which can't pay; the bridge's status says why" };
  return { state, waitsFor: sentIn ? `a block of Ethereum with ${sentIn}` : "the sidecar's next transaction" };
}

/** A batch runs as init code, which is limited to 49,152 bytes. A transaction is limited to 2^24 gas. */
const MAX_BATCH_BYTES = 40_000;
const MAX_BATCH = 50;
const BYTES_WITHOUT_SIGNATURES = 500;
/** A payout that was refused is tried again after this many blocks. */
const RETRY_BLOCKS = 5;

/** Returns the next claims to pay: first the oldest that were never refused, then the least recently refused. */
export function nextBatch(claims: Iterable<PayoutClaim>, signers: Signers, block: number): readonly PayoutClaim[] {
  const size = Math.min(MAX_BATCH, MAX_BATCH_BYTES / (BYTES_WITHOUT_SIGNATURES + 65 * signers.threshold));
  const triedAt = ({ refused }: PayoutClaim): number => refused?.block ?? -RETRY_BLOCKS;
  return [...claims]
    .filter((claim) => claim.isOpen && claim.signatureCount(signers) >= signers.threshold)
    .filter((claim) => block >= triedAt(claim) + RETRY_BLOCKS)
    .sort((a, b) => triedAt(a) - triedAt(b) || Number(a.withdrawal.sequence - b.withdrawal.sequence))
    .slice(0, size);
}
