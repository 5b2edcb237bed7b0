/**
 * A credit mints coins on the rollup, as for a deposit. Blocks pay them out in the same way as Ethereum's withdrawals
 * (EIP-4895), so every tool shows them and no contract is needed.
 *
 * Credits are numbered from 0, and each block contains the next ones. So none is paid twice or left out.
 */
import {
  type Address,
  type Block,
  type Bytes,
  decodeRlp,
  encodeRlp,
  fromInteger,
  toInteger,
  type Withdrawal,
} from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { numberOf, recordNames } from "./names.ts";
import type { RecordChange, Records } from "./records.ts";

/** Where the coins come from. In the block, this is `validatorIndex`. */
export const origins = {
  beginning: 0n,
  /** A deposit on Bitcoin. */
  bitcoin: 1n,
  /** A withdrawal that could not be paid on Bitcoin. */
  returned: 2n,
  /** Mints nothing. Its account is a piece of the activation message (`checks.ts`). */
  activation: 3n,
  /** Mints nothing. Its account is the number of the withdrawal that the next credit returns. */
  label: 4n,
} as const;

export interface Credit {
  readonly origin: bigint;
  readonly to: Address;
  /** In units of 1e-9 coins. A satoshi is ten of them. */
  readonly gwei: bigint;
  /** The origin on Bitcoin, for people and for verification. Empty if there is none. */
  readonly source: string;
}

export const GWEI_PER_SATOSHI = 10n;
export const WEI_PER_SATOSHI = 10n ** 10n;

/** Maximum number of credits per block. A block could hold more, but blocks come every second. */
const MAX_IN_BLOCK = 64n;

export const encodeCredit = ({ origin, to, gwei, source }: Credit): Bytes =>
  encodeRlp([origin, to, gwei, Buffer.from(source)]);

export function decodeCredit(bytes: Bytes): Credit {
  const [origin, to, gwei, source] = decodeRlp(bytes) as [Bytes, Bytes, Bytes, Bytes];
  return { origin: toInteger(origin), to, gwei: toInteger(gwei), source: Buffer.from(source).toString() };
}

/** Test coins are the first credit. */
export function hasTestCoins(records: Records): boolean {
  const first = records.get(recordNames.credit(0n));
  return first !== undefined && decodeCredit(first).origin === origins.beginning;
}

/** The number of the next credit that a block will pay out. */
export function nextCredit(records: Records): bigint {
  const found = records.get(recordNames.nextCredit);
  return found ? toInteger(found) : 0n;
}

/** The first number that no credit has yet. Only one task may assign numbers. */
export function freeCredit(records: Records): bigint {
  for (const [name] of records.list("credit/", { isReversed: true, limit: 1 })) return numberOf(name) + 1n;
  return nextCredit(records);
}

export function creditIn(records: Records, number: bigint): Credit | undefined {
  const found = records.get(recordNames.credit(number));
  return found && decodeCredit(found);
}

/** The credits that the next block must pay out. */
export function creditsDue(records: Records): readonly Withdrawal[] {
  const due: Withdrawal[] = [];
  for (let index = nextCredit(records), max = index + MAX_IN_BLOCK; index < max; index++) {
    const found = records.get(recordNames.credit(index));
    if (!found) break;
    const { origin, to, gwei } = decodeCredit(found);
    // Nodes can read Bitcoin only once they have the activation message, so its block must need nothing from there.
    if (due.at(-1)?.validatorIndex === origins.activation && origin !== origins.activation) break;
    due.push({ index, validatorIndex: origin, address: to, amount: gwei });
  }
  return due;
}

/** The changes of the records that follow from a block. Throws `invalid` if its credits are not the next ones. */
export function afterCredits({ withdrawals = [] }: Block, records: Records): readonly RecordChange[] {
  if (withdrawals.length === 0) return [];
  const first = nextCredit(records);
  if (withdrawals.some(({ index }, position) => index !== first + BigInt(position)))
    throw new MojaveError("invalid", `The block's credits do not begin with number ${first}, or leave one out.`);
  return [[recordNames.nextCredit, fromInteger(first + BigInt(withdrawals.length))]];
}
