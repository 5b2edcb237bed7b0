/** Selects the withdrawals that the leader offers to `plan.ts`. `vault` is the one that takes deposits. */
import { areEqual, EMPTY } from "@coracle/evm";
import type { BridgeContext } from "./context.ts";
import { consolidationFeesOf } from "./payments.ts";
import { pendingPayouts } from "./payout.ts";
import { MAX_PAYMENTS, type PendingWithdrawal } from "./plan.ts";
import { firstForSigners, laterScripts, type Vault } from "./vaults.ts";
import { dueFrom, dueIn, type IndexedWithdrawal } from "./withdrawal-queue.ts";

/**
 * The oldest withdrawals that may be paid, and are in no payout. Those that could not be paid before take no place from
 * the others.
 */
export function payableWithdrawals(context: BridgeContext, vault: Vault | undefined): readonly PendingWithdrawal[] {
  const { records } = context;
  const settled = context.settled() ?? -1n;
  const sent = new Set(pendingPayouts(records).flatMap(({ numbers }) => numbers));
  const due: IndexedWithdrawal[] = [];
  let freeSlots = MAX_PAYMENTS;
  for (const withdrawal of dueFrom(records)) {
    if (withdrawal.height > settled || freeSlots === 0) break;
    if (sent.has(withdrawal.number)) continue;
    if (!withdrawal.obstacle) freeSlots--;
    due.push(withdrawal);
  }
  return due.map((withdrawal) => pendingWithdrawalOf(context, vault, withdrawal));
}

/** A payment to the bridge itself would belong to nobody, so its address counts as none. */
export function pendingWithdrawalOf(
  { records, wallet }: BridgeContext,
  vault: Vault | undefined,
  withdrawal: IndexedWithdrawal,
): PendingWithdrawal {
  const isOwn = [wallet.script, ...laterScripts(records)].some((script) => areEqual(withdrawal.script, script));
  // A payment to a vault that was signed before the coins moved there has lost its head to the move.
  const isCircular = isOwn && (vault?.quorum || !dueIn(records, withdrawal.number)?.wasSigned);
  // After restoring a backup from before the first move, a new withdrawal can get a number that signers never pay.
  const isPassed = vault?.quorum && withdrawal.number < firstForSigners(records);
  return {
    ...withdrawal,
    ...((isCircular || isPassed) && { script: EMPTY }),
    consolidationFees: consolidationFeesOf(records, withdrawal),
  };
}
