/**
 * @format mojave: A payout on Bitcoin
 * A payout, the bridge's Bitcoin transaction, is tagged with the numbers of its withdrawals. So anybody can audit the
 * payout, and the bridge recognizes it even after restoring older records. As in Lightning's commitments, the tag uses
 * two existing transaction fields:
 *
 * - The lock time is 500,000,000 plus the first withdrawal's number. That is a time long past, which locks nothing.
 * - The first input's sequence is 2^31 plus a value called the *detail*. Bit 31 turns off relative locks (BIP 68), and
 *   the transaction stays replaceable (BIP 125). For payments, the detail is the last number minus the first. For a
 *   UTXO consolidation, it is the fingerprint of the withdrawal that pays the fee.
 *
 * A transaction that moves coins to another vault (bridge address) has one output, and uses `VAULT_MOVE` as the first
 * number. If the coins leave the sequencers' key, the detail is the number of the first withdrawal that the signers
 * pay.
 *
 * The outputs are ordered by withdrawal number, and the change output comes last.
 * @since 0.1.0: the tag, and consolidations. A leader that runs a preview continues the current payout. Skipped
 * withdrawals wait for a newer leader.
 * @since 0.2.0: refunds, with the lock time 999,999,998. Older nodes ignore them, and older signers mistake a refund
 * from the vault for a shortfall.
 * @since 0.2.0: a payout's child transaction (CPFP). An older release's audit mistakes the child's first output for a
 * payment.
 */
import { createHash } from "node:crypto";
import type { Bytes } from "@coracle/evm";
import type { BitcoinTransaction } from "../../bitcoin/block.ts";
import type { Withdrawal } from "./withdrawals.ts";

export interface PayoutTag {
  readonly first: bigint;
  readonly detail: number;
}

const LOCKTIME_THRESHOLD = 500_000_000;
const SEQUENCE_DISABLE_FLAG = 2 ** 31;
const DETAIL_LIMIT = 2 ** 30;
/** No rollup comes near this number of withdrawals. */
export const VAULT_MOVE = 499_999_999n;
/** The first number of a stray payment's refund (`refunds.ts`). */
export const REFUND = 499_999_998n;

export const tagFields = ({ first, detail }: PayoutTag) => ({
  lockTime: LOCKTIME_THRESHOLD + Number(first),
  sequence: SEQUENCE_DISABLE_FLAG + detail,
});

/** Undefined for the payouts of earlier versions. */
export function payoutTagIn({ lockTime, inputs }: BitcoinTransaction): PayoutTag | undefined {
  const detail = (inputs[0]?.sequence ?? 0) - SEQUENCE_DISABLE_FLAG;
  if (lockTime < LOCKTIME_THRESHOLD || detail < 0 || detail >= DETAIL_LIMIT) return undefined;
  return { first: BigInt(lockTime - LOCKTIME_THRESHOLD), detail };
}

/** Where a transaction that spends the bridge's coins moves them. Undefined if it is no move. */
export function vaultMoveIn(transaction: BitcoinTransaction): { script: Bytes; firstWithdrawal: bigint } | undefined {
  const [tag, [output, ...others]] = [payoutTagIn(transaction), transaction.outputs];
  if (tag?.first !== VAULT_MOVE || !output || others.length > 0) return undefined;
  return { script: Uint8Array.from(output.script), firstWithdrawal: BigInt(tag.detail) };
}

/** Tells a withdrawal from another that has got its number after a restore. */
export const fingerprintOf = ({ satoshis, to }: Pick<Withdrawal, "satoshis" | "to">): number =>
  createHash("sha256").update(`${satoshis} ${to}`).digest().readUInt32BE() % DETAIL_LIMIT;
