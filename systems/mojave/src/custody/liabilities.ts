/**
 * The accounts that each signer of the bridge's multisig keeps: which withdrawals are paid, and what the bridge owes.
 * They follow from the two chains alone, so a signer that has lost its disk comes to the same ones. Pure.
 *
 * Whatever a sequencer invents makes the bridge owe more: a mint without a deposit, or the refund of a withdrawal that
 * can be paid. A payment whose withdrawal it erases makes the bridge hold less. Both show as a shortfall.
 */

import { areEqual, type Bytes, EMPTY, toHex } from "@coracle/evm";
import type { Payment } from "../bridge/payments.ts";
import { fingerprintOf } from "../bridge/payout-tag.ts";
import type { PendingWithdrawal } from "../bridge/plan.ts";
import { refundedDeposit } from "../bridge/refunds.ts";
import { WITHDRAWALS_ADDRESS } from "../bridge/withdrawals.ts";
import { GWEI_PER_SATOSHI, origins } from "../records/mints.ts";
import type { VaultSpend, VaultState } from "./reader.ts";
import type { SettledMint, SettledTransfers } from "./transfers.ts";

export interface LiabilitySources {
  readonly state: VaultState;
  readonly transfers: Pick<SettledTransfers, "mints" | "withdrawals">;
  /** Whether the sequencers' key held the coins before they were moved to a multisig. */
  readonly beganWithKey: boolean;
  /** Undefined if the text is no address. */
  readonly scriptOf: (address: string) => Bytes | undefined;
  /** Whether the rollup may begin with test coins. */
  readonly allowsUnbacked: boolean;
}

export interface Liabilities {
  /** The withdrawals that are to be paid, by their numbers. */
  readonly due: ReadonlyMap<bigint, PendingWithdrawal>;
  /** The number of those that signers have paid. */
  readonly paid: number;
  /** In satoshis. */
  readonly owed: bigint;
  /** The amounts of the deposits that name no account and are not refunded, by their ids. */
  readonly unnamed: ReadonlyMap<string, bigint>;
  /** The first mint that neither a deposit nor a withdrawal explains. */
  readonly unexplained: SettledMint | undefined;
}

export function liabilitiesOf(sources: LiabilitySources): Liabilities {
  const { state, transfers, beganWithKey, scriptOf } = sources;
  const firstForSigners = beganWithKey ? state.firstWithdrawal : 0n;
  let owed = 0n;
  for (const { to, satoshis } of state.deposits) if (!to || !isDonation(to)) owed += satoshis;
  const unnamed = new Map(state.deposits.filter(({ to }) => !to).map(({ id, satoshis }) => [id, satoshis]));
  for (const id of state.spendings.flatMap(({ tag, payments }) => refundedDeposit(tag, payments[1]?.script) ?? [])) {
    owed -= unnamed.get(id) ?? 0n;
    unnamed.delete(id);
  }
  const due = new Map<bigint, PendingWithdrawal>();
  for (const withdrawal of transfers.withdrawals) {
    if (withdrawal.number < firstForSigners) owed -= withdrawal.satoshis;
    else due.set(withdrawal.number, { ...withdrawal, script: scriptOf(withdrawal.to) ?? EMPTY, consolidationFees: 0n });
  }
  const count = due.size;
  for (const spending of state.spendings)
    if (spending.vault > 0 || !beganWithKey) owed -= applySpend(due, spending, BigInt(transfers.withdrawals.length));
  const paid = count - due.size;
  // Only the address decides between payment and refund. So a refunded withdrawal never has a signed payment to replay.
  const isUnpayable = ({ script }: PendingWithdrawal) => script.length === 0 || isOwn(state, script);
  const refundable = [...due.values()].filter(isUnpayable);
  for (const { number } of refundable) due.delete(number);
  const unbackedMints = unexplainedMints(sources, refundable);
  for (const { gwei } of unbackedMints) owed += (gwei + GWEI_PER_SATOSHI - 1n) / GWEI_PER_SATOSHI;
  // Refunds from before the move are not reported: they only cancel what was subtracted for their withdrawals.
  return {
    due,
    paid,
    owed,
    unnamed,
    unexplained: unbackedMints.find(({ origin }) => firstForSigners === 0n || origin !== origins.returned),
  };
}

/**
 * Whether a withdrawal to a valid address must not be returned. Signers refuse a block that does it. If they took the
 * block, sequencers could repeat that with the same coins, and leave a shortfall of any size that no takeover undoes.
 */
export function isSignersToPay(
  state: VaultState,
  beganWithKey: boolean,
  { number, script }: Pick<PendingWithdrawal, "number" | "script">,
): boolean {
  const isTheirs = !beganWithKey || (state.scripts.length > 1 && number >= state.firstWithdrawal);
  return isTheirs && !isOwn(state, script);
}

/** A vault that is only planned does not count: signers pay a withdrawal to it. */
const isOwn = ({ scripts }: VaultState, script: Bytes): boolean => scripts.some((own) => areEqual(own, script));

/** A deposit for the withdrawal contract is a donation, since coins never leave that contract. */
const isDonation = (to: Bytes): boolean => areEqual(to, WITHDRAWALS_ADDRESS);

/** Applies a payout or a consolidation to `due`. Returns the amount by which the bridge's debt falls. */
function applySpend(due: Map<bigint, PendingWithdrawal>, { tag, fee, payments }: VaultSpend, count: bigint): bigint {
  if (!tag) return 0n;
  if (payments.length === 0) {
    const withdrawal = due.get(tag.first);
    if (!withdrawal || fingerprintOf(withdrawal) !== tag.detail) return 0n;
    due.set(withdrawal.number, { ...withdrawal, consolidationFees: withdrawal.consolidationFees + fee });
    return fee;
  }
  let sum = 0n;
  for (const { number, satoshis, consolidationFees } of withdrawalsPaidBy(due, payments, count)) {
    due.delete(number);
    sum += satoshis - consolidationFees;
  }
  return sum;
}

/** Matches each payment to the first withdrawal that it fits, as the leader does. All numbers are below `count`. */
export function withdrawalsPaidBy(
  due: Liabilities["due"],
  payments: readonly Payment[],
  count: bigint,
): readonly PendingWithdrawal[] {
  const paid = new Set<PendingWithdrawal>();
  for (const { script, satoshis, numbers } of payments)
    for (let number = BigInt(numbers[0]); number <= BigInt(numbers[1]) && number < count; number++) {
      const withdrawal = due.get(number);
      if (!withdrawal || paid.has(withdrawal) || toHex(withdrawal.script) !== script) continue;
      const netAmount = withdrawal.satoshis - withdrawal.consolidationFees;
      if (netAmount < BigInt(satoshis[0]) || netAmount > BigInt(satoshis[1])) continue;
      paid.add(withdrawal);
      break;
    }
  return [...paid];
}

/** The mints without a deposit or a refundable withdrawal, by account and amount: blocks don't name their source. */
function unexplainedMints(sources: LiabilitySources, refundable: readonly PendingWithdrawal[]): readonly SettledMint[] {
  const { state, transfers, allowsUnbacked } = sources;
  const unmintedCounts = new Map<string, number>();
  const addToCount = (origin: bigint, to: Bytes, gwei: bigint, change: number): number => {
    const key = `${origin} ${toHex(to)} ${gwei}`;
    const count = (unmintedCounts.get(key) ?? 0) + change;
    unmintedCounts.set(key, count);
    return count;
  };
  for (const { to, satoshis } of state.deposits)
    if (to) addToCount(origins.bitcoin, to, satoshis * GWEI_PER_SATOSHI, 1);
  for (const { from, satoshis } of refundable) addToCount(origins.returned, from, satoshis * GWEI_PER_SATOSHI, 1);
  return transfers.mints.filter(({ origin, to, gwei }, position) => {
    const isTestCoins = allowsUnbacked && position === 0 && origin === origins.testCoins;
    return gwei > 0n && !isDonation(to) && !isTestCoins && addToCount(origin, to, gwei, -1) < 0;
  });
}
