/**
 * The payout that anybody may have signed. Pure. The caller chooses no withdrawals: it is for all that are due, oldest
 * first, as the leader's would be. So a stranger can't hold others up by having only his own paid. It passes the same
 * checks as the leader's (`custody/decide.ts`) and spends the same head, so Bitcoin confirms only one of the two.
 */
import { planPayout } from "../bridge/ledger/plan.ts";
import { vaultWith } from "../bridge/ledger/vaults.ts";
import { dueWithdrawal, orderOf, type SignerView } from "../custody/decide.ts";
import { highestAffordable } from "../fees/rate.ts";
import { OVERDUE_BLOCKS } from "../fees/wait.ts";
import type { ExitPlan } from "./protocol.ts";
import type { RateRange } from "./rates.ts";

/** Enough to find a limit to 0.01 sat/vB, even below an estimate of 600. */
const BISECTIONS = 16;

/** The proposal, or why there is none. */
export function exitProposal(
  view: SignerView,
  feeRate: number,
): Pick<ExitPlan, "kind" | "numbers" | "feeRate"> | string {
  const { state, vaults, liabilities, maxInputs } = view;
  const withdrawals = Array.from(liabilities.due.keys(), (number) => dueWithdrawal(view, number));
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

/** The highest rate in the range that any due withdrawal can afford. Undefined if there is none. */
export const highestAffordableRate = (view: SignerView, { min, max }: RateRange): number | undefined =>
  highestAffordable(min, max, (rate) => (typeof exitProposal(view, rate) === "string" ? undefined : rate), BISECTIONS);

/** The block of the oldest unpaid withdrawal that can afford the highest rate. Others may wait by their own choice. */
export function oldestUnpaidBlock(view: SignerView): bigint | undefined {
  // Signers don't know what the sequencers' key has paid.
  if (!vaultWith(view.vaults, view.state.vaultScript)?.quorum) return undefined;
  // An expired limit gives no ground: its commitment is old, so honest sequencers would be overdue at once.
  const proposal = exitProposal({ ...view, limitsExpiredUpTo: 0n }, view.maxFeeRate);
  const [number] = typeof proposal === "string" ? [] : proposal.numbers;
  return number === undefined ? undefined : view.liabilities.due.get(BigInt(number))?.height;
}

/**
 * While the coins should move to a new vault, the leader has the first turn at each head. Otherwise the thief of one key
 * could keep them in the old vault, by always claiming first. The same goes for a refund from the reserves, if its id is
 * among `approved`. `height` is that of the last block that was read.
 */
export function whyLeaderComesFirst(view: SignerView, height: number, approved: readonly string[]): string | undefined {
  const { state, vaults, liabilities } = view;
  const head = state.coins.get(state.head ?? "");
  const isMoving = vaultWith(vaults, state.vaultScript) !== vaults.at(-1);
  if (!head || !(isMoving || approved.some((id) => liabilities.unnamed.has(id)))) return undefined;
  const task = isMoving ? "move the coins to the new vault" : "refund a stray payment";
  const left = head.height + OVERDUE_BLOCKS - height;
  return left > 0 ? `the sequencers have ${left} more blocks to ${task}` : undefined;
}
