/**
 * The most that a withdrawal pays in fees on Bitcoin: what its sender has named, or else a quarter. Pure.
 *
 * A withdrawal can't be cancelled, so a named limit expires. Signers count from its commitment's block, which sequencers
 * can't backdate. The leader counts from when it saw that confirmed, which is later. They need not switch together:
 * expiry only raises a limit, and limits decide whether given withdrawals are paid, never by which transaction.
 *
 * The limit travels in the address, because the contract is part of the genesis and can't get another argument. Such a
 * text used to be refunded, so it counts only under the rule `withdrawal-fee-limit`.
 */

/**
 * In blocks of Bitcoin: about a week.
 * @limit mojave: Bitcoin blocks until a withdrawal's `maxfee` expires | the fee limit rises to a quarter of the
 * withdrawn amount, unless `maxfee` is higher
 */
export const FEE_LIMIT_BLOCKS = 1_008;
/**
 * A lower limit would hardly ever be met.
 * @limit mojave: minimum `maxfee` of a withdrawal, in satoshis | the withdrawal is refunded
 */
export const MIN_FEE_LIMIT = 1_000n;
const DEFAULT_SHARE = 4n;

/** Splits `ADDRESS?maxfee=SATOSHIS`. A text with anything else after the address stays whole, and so is refunded. */
export function splitFeeLimit(text: string): { readonly to: string; readonly maxFee?: bigint } {
  const [, to, digits] = /^([^?]+)\?maxfee=(\d{1,16})$/.exec(text.trim()) ?? [];
  return to && digits && BigInt(digits) >= MIN_FEE_LIMIT ? { to, maxFee: BigInt(digits) } : { to: text };
}

interface Limited {
  readonly satoshis: bigint;
  readonly maxFee?: bigint | undefined;
  readonly consolidationFees: bigint;
}

/** What it may still pay. The default is a share of what is left, so that consolidations can't use it up. */
export const feeLimitOf = ({ satoshis, maxFee, consolidationFees }: Limited): bigint =>
  maxFee === undefined ? (satoshis - consolidationFees) / DEFAULT_SHARE : maxFee - consolidationFees;

/** Once the named limit has expired, the larger of it and the default applies. */
export function withLimitInForce<Withdrawal extends Limited>(withdrawal: Withdrawal, hasExpired: boolean): Withdrawal {
  if (!hasExpired) return withdrawal;
  const byDefault = { ...withdrawal, maxFee: undefined };
  return feeLimitOf(byDefault) > feeLimitOf(withdrawal) ? byDefault : withdrawal;
}
