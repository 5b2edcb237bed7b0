/**
 * Recreates the bridge's database records for blocks that were rebuilt from Bitcoin. Only their mints need
 * any: the bridge finds coins, withdrawals and payouts on the two chains, as it does after a restore.
 */
import { areEqual, fromInteger } from "@coracle/evm";
import { MojaveError } from "../../errors.ts";
import { appendActivationPiece } from "../../records/activation.ts";
import { encodeMint, GWEI_PER_SATOSHI, type Mint, nextMintNumber, origins } from "../../records/mints.ts";
import { recordNames } from "../../records/names.ts";
import type { RecordChange, Records } from "../../records/records.ts";
import { Draft } from "../ledger/draft.ts";
import { endWithdrawal, outcomeOf } from "../ledger/withdrawal-queue.ts";
import { problemChange } from "../problems.ts";
import { WITHDRAWALS_ADDRESS } from "../withdrawals/withdrawals.ts";

const CATCHING_UP = "the rollup was rebuilt. Transfers wait until the bridge has read Bitcoin's blocks again";

/**
 * Returns the changes that mark these mints' transfers as done, so that none is minted again. The mints must be
 * those of the next block. Throws `invalid` if they contradict the records, or each other.
 */
export function adoptMints(
  records: Records,
  mints: readonly (Mint & { readonly number: bigint })[],
): readonly RecordChange[] {
  const draft = new Draft(records);
  for (const mint of mints) {
    const { number } = mint;
    // A backup may have the mint already, from before its block.
    const known = draft.get(recordNames.mint(number));
    if (number !== nextMintNumber(draft) || (known && !areEqual(known, encodeMint(mint))))
      throw refusal(number, "does not follow from the credits before it");
    if (!known) adopt(draft, mint, number);
    draft.set(recordNames.nextMintNumber, fromInteger(number + 1n));
  }
  return draft.changes();
}

function adopt(draft: Draft, mint: Mint, number: bigint): void {
  const { origin, to, gwei, source } = mint;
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
  } else if (origin === origins.activation) draft.set(...appendActivationPiece(draft, to));
  draft.set(recordNames.mint(number), encodeMint(mint));
}

const refusal = (number: bigint, why: string) => new MojaveError("invalid", `Credit ${number} on Bitcoin ${why}.`);
