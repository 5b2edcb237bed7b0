/** The most that a withdrawal pays in fees on Bitcoin: what its sender has named, or else a quarter. Pure. */

/** A withdrawal can't be cancelled, and with a lower limit it might wait for ever. */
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
