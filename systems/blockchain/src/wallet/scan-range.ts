/**
 * At each start, a wallet looks for its history from each descriptor's birthday on, and up to the gap limit. If it
 * learns of a payment outside that range, the file needs a wider one, or the coins would be missing after a restart.
 */
import type { NextIndexes } from "./file/document.ts";
import { GAP_LIMIT, type KeyPool } from "./keys/key-pool.ts";
import type { WalletTx } from "./tx-store/wallet-tx.ts";

/**
 * For each paid descriptor whose birthday is after the payment's block, lowers the birthday to that block, or to
 * `height` if that is lower. Returns whether any changed.
 */
export function lowerBirthdaysFor(keyPool: KeyPool, { block, credits }: WalletTx, height = Infinity): boolean {
  if (!block) return false;
  const early = credits.filter(({ owner }) => block.height < owner.branch.birthday);
  for (const { owner } of early) keyPool.lowerBirthday(owner.branch, Math.min(height, block.height));
  return early.length > 0;
}

/** Whether it pays an account's address that a wallet with these saved indexes would not watch. */
export const isBeyondGap = ({ credits }: WalletTx, saved: NextIndexes, gapLimit = GAP_LIMIT): boolean =>
  credits.some(({ owner }) => {
    const { account } = owner.branch;
    return account && owner.index >= (saved[account.purpose]?.[account.branch] ?? 0) + gapLimit;
  });
