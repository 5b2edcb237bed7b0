/**
 * A payout says on Bitcoin which withdrawals it is for. So its meaning survives a restore of older records, and anybody
 * can audit it. Like Lightning's commitments, it uses two fields that it has anyway:
 *
 * - The lock time is 500,000,000 plus the first number. That is a time long past, which locks nothing.
 * - The first input's sequence is 2^31 plus a detail. That bit turns off relative locks (BIP 68), and the transaction
 *   stays replaceable (BIP 125). For payments, the detail is the last number minus the first. For a merge, it is the
 *   fingerprint of the withdrawal that pays the fee.
 *
 * Payments are in the order of their numbers, and the change comes last.
 */
import { createHash } from "node:crypto";
import type { BitcoinTransaction } from "../bitcoin/block.ts";
import type { Withdrawal } from "./withdrawals.ts";

export interface Marker {
  readonly first: bigint;
  readonly detail: number;
}

const FIRST_TIME = 500_000_000;
const NO_RELATIVE_LOCK = 2 ** 31;
const DETAILS = 2 ** 30;

export const markerFields = ({ first, detail }: Marker) => ({
  lockTime: FIRST_TIME + Number(first),
  sequence: NO_RELATIVE_LOCK + detail,
});

/** Undefined for the payouts of earlier versions. */
export function markerIn({ lockTime, inputs }: BitcoinTransaction): Marker | undefined {
  const detail = (inputs[0]?.sequence ?? 0) - NO_RELATIVE_LOCK;
  if (lockTime < FIRST_TIME || detail < 0 || detail >= DETAILS) return undefined;
  return { first: BigInt(lockTime - FIRST_TIME), detail };
}

/** Tells a withdrawal from another that has got its number after a restore. */
export const fingerprintOf = ({ satoshis, to }: Pick<Withdrawal, "satoshis" | "to">): number =>
  createHash("sha256").update(`${satoshis} ${to}`).digest().readUInt32BE() % DETAILS;
