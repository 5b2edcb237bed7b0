/** The EIP-1559 fees that the Ethereum sidecar pays for its transactions, and their bumps. All are in wei per gas. */

export interface Fees {
  readonly maxFee: bigint;
  readonly tip: bigint;
}

export interface MarketFees {
  readonly baseFee: bigint;
  /** The priority fee that the node suggests. */
  readonly tip: bigint;
}

export const DEFAULT_MAX_FEE_GWEI = 200;
/** A transaction is replaced after it has missed this many blocks. */
export const MAX_MISSED_BLOCKS = 3;

export const min = (a: bigint, b: bigint): bigint => (a < b ? a : b);
export const max = (a: bigint, b: bigint): bigint => (a > b ? a : b);
const bumpPrice = (price: bigint, percent: bigint): bigint => price + (price * percent) / 100n + 1n;

/** Twice the base fee lasts for six full blocks. Only the base fee of the block and the tip are paid. */
export const firstFees = ({ baseFee, tip }: MarketFees, ceiling: bigint): Fees =>
  capFees({ maxFee: 2n * baseFee + tip, tip }, ceiling);

/**
 * Returns the fees of a transaction that replaces one with the fees `old`. Mempools require both to be 10% higher.
 * Returns undefined if that is above the ceiling.
 */
export function replacementFees(old: Fees, market: MarketFees, ceiling: bigint): Fees | undefined {
  if (bumpPrice(old.maxFee, 10n) > ceiling) return undefined;
  const { maxFee, tip } = firstFees(market, ceiling);
  return capFees({ maxFee: max(maxFee, bumpPrice(old.maxFee, 25n)), tip: max(tip, bumpPrice(old.tip, 25n)) }, ceiling);
}

/**
 * If no further 10% bump fits under the ceiling, this is the last replacement. It then bids the ceiling, with a tip of
 * at least a tenth of it, so that it is mined once the base fee has fallen.
 */
function capFees({ maxFee, tip }: Fees, ceiling: bigint): Fees {
  if (bumpPrice(maxFee, 10n) <= ceiling) return { maxFee, tip: min(tip, maxFee) };
  return { maxFee: ceiling, tip: min(max(tip, ceiling / 10n), ceiling) };
}

export const gwei = (wei: bigint): string => `${Number((Number(wei) / 1e9).toPrecision(4))} gwei`;
