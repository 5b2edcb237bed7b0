/**
 * The stored queue of withdrawals. Each is copied from its block, and is then "due" until Bitcoin has confirmed its
 * payment or it is refunded ("returned"). So none depends on a block that may be pruned, or on other withdrawals.
 */
import { type Address, type Bytes, decodeRlp, encodeRlp, fromHex, toHex, toInteger } from "@coracle/evm";
import { numberOf, recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { legacyCursorChange, legacyCursorIn } from "./cursors.ts";
import { type Draft, decodeJson, encodeJson } from "./draft.ts";
import type { IncludedWithdrawal } from "./rollup.ts";

export interface IndexedWithdrawal extends IncludedWithdrawal {
  /** The script of `to`. Empty if that is no address. */
  readonly script: Bytes;
}

/** Why a withdrawal can't be paid now. */
export type Obstacle = "address" | "fee" | "coins";

export interface DueRecord {
  /** Whether a transaction was ever signed for it. That may still be confirmed, so the coins can't be returned. */
  readonly wasSigned?: boolean;
  /** Whether it has ever waited for lower fees. Its age then says nothing about the bridge. */
  readonly wasDeferred?: boolean;
  /** The block of Bitcoin with whose confirmation its named fee limit expires. Set once it is settled. */
  readonly limitExpiry?: number;
  readonly obstacle?: Obstacle | undefined;
}

export type WithdrawalOutcome =
  /** What an earlier version has recorded is unchecked until a rescan, and may not name the transaction. */
  | { readonly state: "paid"; readonly transaction: string | undefined; readonly isUnchecked?: boolean }
  /** `credit` is the number of the mint that gives the coins back. */
  | { readonly state: "returned"; readonly credit: string };

export function withdrawalIn(records: Records, number: bigint): IndexedWithdrawal | undefined {
  const found = records.get(recordNames.withdrawal(number));
  if (!found) return undefined;
  const fields = decodeRlp(found) as [Address, Bytes, Bytes, Bytes, Bytes, Bytes, Bytes, Bytes?];
  const [from, satoshis, to, script, height, time, hash, maxFee] = fields;
  return {
    number,
    from,
    satoshis: toInteger(satoshis),
    to: Buffer.from(to).toString(),
    script,
    height: toInteger(height),
    time: Number(toInteger(time)),
    hash: toHex(hash),
    ...(maxFee && { maxFee: toInteger(maxFee) }),
  };
}

export function addWithdrawal(draft: Draft, withdrawal: IndexedWithdrawal): void {
  const { number, from, satoshis, to, script, height, time, hash, maxFee } = withdrawal;
  const fields = [from, satoshis, Buffer.from(to), script, height, time, fromHex(hash), ...(maxFee ? [maxFee] : [])];
  draft.set(recordNames.withdrawal(number), encodeRlp(fields));
  // An earlier version may have ended it, or signed a payout for it.
  if (!outcomeOf(draft, number)) putDue(draft, number, { wasSigned: number < legacyCursorIn(draft).number });
}

export function dueIn(records: Records, number: bigint): DueRecord | undefined {
  const found = records.get(recordNames.due(number));
  return found && decodeJson(found);
}

/** The due withdrawals, in order. Don't wait for anything while iterating. */
export function* dueFrom(records: Records): Generator<IndexedWithdrawal & DueRecord> {
  for (const [name, value] of records.list("due/"))
    yield { ...(withdrawalIn(records, numberOf(name)) as IndexedWithdrawal), ...decodeJson<DueRecord>(value) };
}

export function putDue(draft: Draft, number: bigint, due: DueRecord): void {
  if (!draft.get(recordNames.due(number))) draft.totals.due++;
  draft.set(recordNames.due(number), encodeJson(due));
}

export function outcomeOf(records: Records, number: bigint): WithdrawalOutcome | undefined {
  const found = records.get(recordNames.ended(number));
  return found && decodeJson(found);
}

export function endWithdrawal(draft: Draft, number: bigint, outcome: WithdrawalOutcome): void {
  if (draft.delete(recordNames.due(number))) draft.totals.due--;
  draft.set(recordNames.ended(number), encodeJson(outcome));
}

/** Makes a withdrawal due again whose payment is no longer confirmed. */
export function reopenWithdrawal(draft: Draft, number: bigint): void {
  const withdrawal = withdrawalIn(draft, number);
  if (!draft.delete(recordNames.ended(number)) || !withdrawal) return;
  draft.totals.owed += withdrawal.satoshis;
  putDue(draft, number, { wasSigned: true });
}

/** Advances the cursor from which a leader of an earlier version pays, so that it does not pay this one again. */
export function advanceLegacyCursor(draft: Draft, { number, height }: IncludedWithdrawal): void {
  if (number >= legacyCursorIn(draft).number) draft.set(...legacyCursorChange({ number: number + 1n, height }));
}
