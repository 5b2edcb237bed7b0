/** The transactions that could take a pending payout's place. Each spends its anchor, so only one can be confirmed. */
import { readTransaction } from "../../bitcoin/block.ts";
import type { BridgeContext } from "../context.ts";
import { coinAt, isUnspent } from "../ledger/coins.ts";
import { Draft } from "../ledger/draft.ts";
import { dropPayout, type NamedPayout } from "../ledger/payout.ts";
import { type PayoutPlan, type PendingWithdrawal, planPayout } from "../ledger/plan.ts";
import type { Vault } from "../ledger/vaults.ts";
import { dueIn, withdrawalIn } from "../ledger/withdrawal-queue.ts";
import { payoutTagIn, vaultMoveIn } from "../withdrawals/payout-tag.ts";
import { payableWithdrawals, pendingWithdrawalOf } from "./payable.ts";
import type { PayoutCoins } from "./payout-coins.ts";
import { markAnchors } from "./payout-records.ts";
import type { Replacer } from "./payout-step.ts";
import type { VaultMover } from "./vault-mover.ts";

export interface Way extends Replacer {
  /** What must be recorded with the replacement. */
  readonly draft: Draft;
}

export interface Replacements {
  /** First the same transaction at a higher rate, then one for all withdrawals that can afford it, then a move. */
  readonly ways: readonly Way[];
  /** The withdrawals that the pending payout is for. */
  readonly own: readonly PendingWithdrawal[];
  /** Why the others can't be paid at this rate, and why a pending move can't. */
  obstaclesAt(feeRate: number): PayoutPlan["obstacles"];
  moveProblemAt(feeRate: number): string | undefined;
}

interface Pending {
  readonly payout: NamedPayout;
  readonly vault: Vault;
  readonly coins: PayoutCoins;
  readonly mover: VaultMover | undefined;
}

export const planOptionsOf = ({ maxInputs }: BridgeContext, { script, inputSize }: Vault) => ({
  vaultScript: script,
  inputSize,
  maxInputs,
});

export async function replacementsOf(context: BridgeContext, pending: Pending): Promise<Replacements> {
  const { records } = context;
  const { payout, vault, mover } = pending;
  const draft = new Draft(records);
  dropPayout(draft, payout.name, payout.spends);
  const order = await pending.coins.order(draft, vault);
  markAnchors(draft, order);
  const own = withdrawalsOf(context, pending);
  const others = payableWithdrawals(context, vault).filter((each) => !own.some(({ number }) => number === each.number));
  const all = [...own, ...others].sort((a, b) => Number(a.number - b.number));
  const plan = (withdrawals: readonly PendingWithdrawal[], feeRate: number) =>
    planPayout({ ...order, ...planOptionsOf(context, vault), withdrawals, feeRate });
  const wayFor = (withdrawals: readonly PendingWithdrawal[]): Way => ({
    draft,
    planAt(feeRate) {
      const { payout, consolidation } = plan(withdrawals, feeRate);
      return payout ?? consolidation;
    },
  });
  const isMove = vaultMoveIn(readTransaction(payout.transaction)) !== undefined;
  const move: Way = { draft, planAt: (feeRate) => mover?.plan(order, feeRate).move };
  // Multisig signers select the coins themselves. A consolidation must leave enough of the limit for the payout.
  const same = isMove
    ? move
    : vault.quorum || payout.numbers.length === 0
      ? wayFor(own)
      : withSameCoins(context, pending, own);
  // Without the move, anybody could hold up a change of signers, by a withdrawal that waits for lower fees.
  const ways = [same, wayFor(all), ...(vault.quorum && !isMove ? [move] : [])];
  return {
    // A move that the next vault's signers refuse must not hold up withdrawals.
    ways: isMove && mover?.signer.isRefused ? ways.reverse() : ways,
    own,
    obstaclesAt: (feeRate) => plan(others, feeRate).obstacles,
    moveProblemAt: (feeRate) => (isMove ? mover?.plan(order, feeRate).problem : undefined),
  };
}

function withdrawalsOf(context: BridgeContext, { payout, vault }: Pending): readonly PendingWithdrawal[] {
  const { records } = context;
  // A consolidation pays nobody. Its tag names the withdrawal that bears its fee.
  const tag = payoutTagIn(readTransaction(payout.transaction));
  return (payout.numbers.length === 0 && tag ? [tag.first] : payout.numbers)
    .toSorted((a, b) => Number(a - b))
    .flatMap((number) => (dueIn(records, number) && withdrawalIn(records, number)) ?? [])
    .map((withdrawal) => pendingWithdrawalOf(context, vault, withdrawal));
}

function withSameCoins(
  context: BridgeContext,
  { payout, vault }: Pending,
  withdrawals: readonly PendingWithdrawal[],
): Way {
  const coins = payout.spends.map((outpoint) => coinAt(context.records, outpoint)).filter(isUnspent);
  const request = { ...planOptionsOf(context, vault), coins, required: coins.length, maxInputs: coins.length };
  return {
    draft: new Draft(context.records),
    planAt: (feeRate) => planPayout({ ...request, withdrawals, feeRate }).payout,
  };
}
