/** Chooses the coins that pay a fee, or says how many satoshis are missing. Pure. */

/** Returns the fee in satoshis for a transaction of this many virtual bytes. */
export type FeeForSize = (size: number) => bigint;

export interface Shortage {
  /** One more coin of this many satoshis would be enough. */
  readonly missing: bigint;
}

export interface FundingRequest<Coin> {
  /** What the transaction has for its fee without further coins. Negative if its outputs need some too. */
  readonly available: bigint;
  readonly coins: readonly Coin[];
  /** The fee if it spends this many of them. */
  readonly feeWith: (count: number) => bigint;
}

export const MAX_FUNDING_COINS = 20;

/** Takes as few coins as it can, largest first, and none that costs more to spend than it has. */
export function fund<Coin extends { readonly value: bigint }>(
  request: FundingRequest<Coin>,
): { readonly coins: readonly Coin[]; readonly fee: bigint } | Shortage {
  const { feeWith } = request;
  const coins = request.coins.toSorted((a, b) => Number(b.value - a.value)).slice(0, MAX_FUNDING_COINS);
  for (let count = 0, { available } = request; ; count++) {
    const fee = feeWith(count);
    if (available >= fee) return { coins: coins.slice(0, count), fee };
    const next = coins[count];
    if (!next || next.value <= feeWith(count + 1) - fee) return { missing: feeWith(count + 1) - available };
    available += next.value;
  }
}

/** The committer ignores smaller coins. */
export const MIN_COIN = 1_000n;

export const shortageText = ({ missing }: Shortage, address: string): string =>
  `${missing < MIN_COIN ? MIN_COIN : missing} satoshis are missing for its fee. Send at least that to the committer, ${address}`;
