/**
 * The payout that anybody may have signed. Pure. The caller chooses no withdrawals: it is for all that are due, oldest
 * first, as the leader's would be. So a stranger can't hold others up by having only his own paid. It passes the same
 * checks as the leader's (`custody/decide.ts`) and spends the same head, so Bitcoin confirms only one of the two.
 */
import { planPayout } from "../bridge/plan.ts";
import { vaultWith } from "../bridge/vaults.ts";
import { orderOf, type SignerView } from "../custody/decide.ts";
import type { ExitPlan } from "./protocol.ts";

/** The proposal, or why there is none. */
export function exitProposal(
  view: SignerView,
  feeRate: number,
): Pick<ExitPlan, "kind" | "numbers" | "feeRate"> | string {
  const { state, vaults, liabilities, maxInputs } = view;
  const withdrawals = [...liabilities.due.values()];
  if (withdrawals.length === 0) return "no settled withdrawal is unpaid";
  const { vaultScript } = state;
  const inputSize = vaultWith(vaults, vaultScript)?.inputSize;
  const { payout, consolidation } = planPayout({
    ...orderOf(view),
    withdrawals,
    vaultScript,
    inputSize,
    feeRate,
    maxInputs,
  });
  const numbers = (payout ?? consolidation)?.withdrawals.map(({ number }) => Number(number));
  if (!numbers) return `the unpaid withdrawals can't afford ${feeRate} sat/vB, or the vault has too few coins`;
  return { kind: payout ? "payout" : "merge", numbers, feeRate };
}

/** A higher rate would waste users' coins, and a much lower one block the head. The range lets nodes differ. */
export const whyNotAtRate = (feeRate: number, ownRate: number): string | undefined =>
  feeRate <= ownRate && feeRate >= ownRate / 2
    ? undefined
    : `without the token it signs only for ${ownRate / 2} to ${ownRate} sat/vB, which its Bitcoin node asks`;
