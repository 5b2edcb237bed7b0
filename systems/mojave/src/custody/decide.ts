/**
 * Decides what a signer of the bridge's multisig signs. The leader only names withdrawals and a fee rate. The signer
 * plans the transaction itself, so recipients, amounts, coins and change are never the leader's choice. Pure.
 *
 * No memory of earlier signatures is needed. Each transaction spends the change output of the previous one (the
 * "head"), and the head's id fixes all payouts before it. So whatever is signed for a head pays only what was unpaid
 * there, and Bitcoin confirms one at most.
 */

import { btc } from "@coracle/bridge";
import { toChecksumAddress } from "@coracle/evm";
import { sumOf } from "../bridge/coins.ts";
import { planForward, planMove } from "../bridge/moves.ts";
import { paymentsIn } from "../bridge/payments.ts";
import { type Claim, plan, type Unsigned } from "../bridge/plan.ts";
import { type LineOrder, lineOrder, type Proposal, type Vault, vaultWith } from "../bridge/vaults.ts";
import { withoutSignatures } from "../bridge/wallet.ts";
import { WEI_PER_SATOSHI } from "../records/credits.ts";
import { type Books, claimsPaidBy } from "./books.ts";
import type { VaultState } from "./reader.ts";
import type { Custody } from "./vault.ts";

export interface View {
  /** From the signer's own setting, like the two limits. */
  readonly vaults: Custody["vaults"];
  readonly maxFeeRate: number;
  readonly maxInputs: number;
  readonly state: VaultState;
  readonly books: Books;
}

/** The transaction to sign, or why there is none. */
export type Decision = Unsigned | string;

interface Situation extends View, LineOrder {
  readonly vault: Vault;
}

const DECISIONS: Record<Proposal["kind"], (situation: Situation, proposal: Proposal) => Decision> = {
  payout: forWithdrawals,
  merge: forWithdrawals,
  move: forMove,
  forward: forLateDeposit,
};

export function decide(view: View, proposal: Proposal): Decision {
  const { vaults, state, maxFeeRate } = view;
  if (proposal.feeRate > maxFeeRate) return `the fee rate ${proposal.feeRate} is above its limit of ${maxFeeRate}`;
  if (!state.scripts.every((script) => vaultWith(vaults, script)))
    return "the coins have moved to a vault that its CUSTODY lacks";
  const vault = vaultWith(vaults, state.own) as Vault;
  if (!vault.quorum) return "it has not seen the coins leave the sequencers' key";
  return DECISIONS[proposal.kind]({ ...view, ...orderOf(view), vault }, proposal);
}

export const orderOf = ({ state, vaults }: Pick<View, "state" | "vaults">): LineOrder =>
  lineOrder({ coins: [...state.coins.values()], own: state.own, head: state.head }, vaults[0].script);

function forWithdrawals(situation: Situation, { kind, numbers, feeRate }: Proposal): Decision {
  const { books, coins, required, vault, maxInputs } = situation;
  // Coins in earlier vaults don't count: their keys were replaced for a reason.
  if (books.owed > sumOf(coins)) return shortfall(books, sumOf(coins));
  const other = numbers.find((number) => !books.due.has(BigInt(number)));
  if (other !== undefined) return `withdrawal ${other} has ended, can't be paid, or is in no confirmed commitment`;
  const claims = numbers.map((number) => books.due.get(BigInt(number)) as Claim);
  const request = { coins, required, claims, own: vault.script, inputSize: vault.inputSize, feeRate, maxInputs };
  const planned = plan(request)[kind === "merge" ? "merge" : "payout"];
  if (planned?.claims.length !== claims.length) return `it would make no such ${kind} from the coins that it knows`;
  return kind === "merge" || readsAs(planned, claims, situation) ? planned : "the payout could be read as another";
}

/** Otherwise a withdrawal that was left out could count as paid, and the one that was paid could be paid again. */
function readsAs(payout: Unsigned, claims: readonly Claim[], { books, vault }: Situation): boolean {
  const fee = payout.outputs.reduce((rest, { value }) => rest - value, sumOf(payout.coins));
  const payments = paymentsIn(withoutSignatures(payout), fee, vault.script, 0n);
  const read = claimsPaidBy(books.due, payments, (claims.at(-1) as Claim).number + 1n);
  return claims.every((claim, index) => read[index] === claim);
}

function forMove(situation: Situation, { feeRate }: Proposal): Decision {
  const { books, coins, left, vault } = situation;
  const move = planMove({ ...situation, own: vault.script, feeRate });
  if (!move) return "the coins are in the last vault of its CUSTODY";
  const rest = sumOf(coins) + sumOf(left) - move.fee;
  return books.owed > rest ? `after the move, ${shortfall(books, rest)}` : move;
}

function forLateDeposit({ state, vaults, vault }: Situation, { coin = "", feeRate }: Proposal): Decision {
  const late = state.late.get(coin);
  if (!late) return `it knows no late deposit ${coin}`;
  return planForward({ vaults, own: vault.script, feeRate }, late) ?? "the fee would take most of the deposit";
}

function shortfall({ owed, unexplained }: Books, held: bigint): string {
  const cause = unexplained
    ? `: credit ${unexplained.number} for ${toChecksumAddress(unexplained.to)} has no deposit or withdrawal behind it`
    : "";
  return `the vault lacks ${btc((owed - held) * WEI_PER_SATOSHI)} of what the bridge owes${cause}`;
}
