/**
 * Recreates the bridge's database records for blocks that were rebuilt from Bitcoin. Only their credits (mints) need
 * any: the bridge finds coins, withdrawals and payouts on the two chains, as it does after a restore.
 */
import { areEqual, fromInteger } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { withPiece } from "../records/checks.ts";
import { type Credit, encodeCredit, GWEI_PER_SATOSHI, nextCredit, origins } from "../records/credits.ts";
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { Draft } from "./draft.ts";
import { problemChange } from "./problems.ts";
import { endWithdrawal, outcomeOf } from "./withdrawal-queue.ts";
import { WITHDRAWALS_ADDRESS } from "./withdrawals.ts";

const CATCHING_UP = "the rollup was rebuilt. Transfers wait until the bridge has read Bitcoin's blocks again";

/**
 * Returns the changes that mark these credits' transfers as minted, so that none is minted again. The credits must be
 * those of the next block. Throws `invalid` if they contradict the records, or each other.
 */
export function adoptCredits(
  records: Records,
  credits: readonly (Credit & { readonly number: bigint })[],
): readonly RecordChange[] {
  const draft = new Draft(records);
  for (const credit of credits) {
    const { number } = credit;
    // A backup may have the credit already, from before its block.
    const known = draft.get(recordNames.credit(number));
    if (number !== nextCredit(draft) || (known && !areEqual(known, encodeCredit(credit))))
      throw refusal(number, "does not follow from the credits before it");
    if (!known) adopt(draft, credit, number);
    draft.set(recordNames.nextCredit, fromInteger(number + 1n));
  }
  return draft.changes();
}

function adopt(draft: Draft, credit: Credit, number: bigint): void {
  const { origin, to, gwei, source } = credit;
  if (origin === origins.bitcoin) {
    if (!/^[0-9a-f]{64}$/.test(source) || draft.get(recordNames.deposit(source)))
      throw refusal(number, "names no deposit, or one that has a credit already");
    draft.set(recordNames.deposit(source), fromInteger(number));
    if (!areEqual(to, WITHDRAWALS_ADDRESS)) draft.totals.owed += gwei / GWEI_PER_SATOSHI;
    draft.set(...problemChange(draft, "rebuilt", CATCHING_UP));
  } else if (origin === origins.returned) {
    if (!/^\d{1,15}$/.test(source) || outcomeOf(draft, BigInt(source)))
      throw refusal(number, "names no withdrawal, or one that has ended already");
    endWithdrawal(draft, BigInt(source), { state: "returned", credit: String(number) });
  } else if (origin === origins.activation) draft.set(...withPiece(draft, to));
  draft.set(recordNames.credit(number), encodeCredit(credit));
}

const refusal = (number: bigint, why: string) => new MojaveError("invalid", `Credit ${number} on Bitcoin ${why}.`);
