/** Parses and records deposits: Bitcoin payments to the bridge that name a rollup account in an OP_RETURN output. */

import { areEqual, type Bytes, EMPTY, fromHex, fromInteger, toChecksumAddress, toInteger } from "@coracle/evm";
import { type BitcoinTransaction, outpointOf } from "../../bitcoin/block.ts";
import { GWEI_PER_SATOSHI, origins } from "../../records/mints.ts";
import { recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { type Draft, decodeJson, encodeJson, PRESENT } from "../ledger/draft.ts";
import { WITHDRAWALS_ADDRESS } from "../withdrawals/withdrawals.ts";
import { settleRefund } from "./refunds.ts";

/** The record of a deposit that lacks confirmations or an account. */
export interface UncreditedDeposit {
  readonly satoshis: string;
  /** Empty if it names no account, or several. */
  readonly to: string;
  /** The height and the time of the block that contains it. */
  readonly height: number;
  readonly time: number;
}

type Mined = Pick<UncreditedDeposit, "height" | "time">;

/** OP_RETURN and a push of 20 bytes. */
const ACCOUNT_PREFIX = Buffer.from("6a14", "hex");
const ACCOUNT_SCRIPT_BYTES = 22;

/** What a transaction pays to this script. */
export const receivedIn = ({ id, outputs }: BitcoinTransaction, vaultScript: Bytes) =>
  outputs.flatMap(({ value, script }, index) =>
    areEqual(script, vaultScript) ? [{ outpoint: outpointOf({ txid: id, index }), satoshis: value }] : [],
  );

export const accountScript = (account: Bytes): Bytes => Buffer.concat([ACCOUNT_PREFIX, account]);

/**
 * A deposit for this account is a donation that covers a shortfall. Nodes also count it against mints that lack a
 * deposit (`checks/accounting.ts`). Other donations don't count, or the sequencers could take them back by minting.
 */
export const COVER_ACCOUNT = fromHex("0x00000000000000000000000000000000000b17c1");

export const isCover = (outputs: BitcoinTransaction["outputs"]): boolean =>
  areEqual(opReturnAccount(outputs) ?? EMPTY, COVER_ACCOUNT);

/** The account that a payment is for. Undefined if it names none or several. */
export const accountIn = (outputs: BitcoinTransaction["outputs"]): Bytes | undefined =>
  isCover(outputs) ? WITHDRAWALS_ADDRESS : opReturnAccount(outputs);

function opReturnAccount(outputs: BitcoinTransaction["outputs"]): Bytes | undefined {
  const scripts = outputs.map(({ script }) => script);
  const [account, ...others] = scripts.filter(
    (script) => script.length === ACCOUNT_SCRIPT_BYTES && areEqual(script.subarray(0, 2), ACCOUNT_PREFIX),
  );
  return others.length === 0 ? account?.slice(2) : undefined;
}

export function encodeUncredited({ outputs }: BitcoinTransaction, satoshis: bigint, { height, time }: Mined): Bytes {
  const account = accountIn(outputs);
  return encodeJson({ satoshis, to: account ? toChecksumAddress(account) : "", height, time });
}

export function uncreditedDeposit(
  records: Records,
  why: "confirming" | "unnamed",
  id: string,
): UncreditedDeposit | undefined {
  const found = records.get(recordNames.uncredited(why, id));
  return found && decodeJson(found);
}

/** The number of a deposit's mint. */
export function mintOfDeposit(records: Records, id: string): bigint | undefined {
  const found = records.get(recordNames.deposit(id));
  return found && toInteger(found);
}

/** Records a deposit that has enough confirmations. */
export function applyDeposit(draft: Draft, transaction: BitcoinTransaction, satoshis: bigint, mined: Mined): void {
  const { id, outputs } = transaction;
  draft.delete(recordNames.uncredited("confirming", id));
  draft.delete(recordNames.uncredited("undone", id));
  // After a deep reorganisation, the same deposit may appear again.
  if (draft.get(recordNames.deposit(id))) return;
  const to = accountIn(outputs);
  // Coins never leave the withdrawal contract. So a deposit for it is a donation, which can cover a shortfall.
  if (!to || !areEqual(to, WITHDRAWALS_ADDRESS)) draft.totals.owed += satoshis;
  if (!to) {
    draft.set(recordNames.uncredited("unnamed", id), encodeUncredited(transaction, satoshis, mined));
    settleRefund(draft, id);
    return;
  }
  const number = draft.addMint({ origin: origins.bitcoin, to, gwei: satoshis * GWEI_PER_SATOSHI, source: id });
  draft.set(recordNames.deposit(id), fromInteger(number));
}

/** Reverts a deposit after a reorganisation. A mint can't be reverted, so it leaves the bridge with a shortfall. */
export function undoDeposit(draft: Draft, id: string): void {
  if (draft.get(recordNames.deposit(id))) draft.set(recordNames.uncredited("undone", id), PRESENT);
  draft.totals.owed -= BigInt(uncreditedDeposit(draft, "unnamed", id)?.satoshis ?? 0);
  draft.delete(recordNames.uncredited("unnamed", id));
}
