/**
 * The committer keeps one coin outside its chain of transactions, the "reserve". With it, the bridge pays for a payout
 * that can't be replaced (`bridge/transactions/child.ts`). The chain's own end would tie all commitments to that
 * payout, and is often unconfirmed, which the mempool's CPFP carve-out does not allow. Each payout follows a settled
 * commitment, so the reserve is there in time. Pure.
 */
import { readTransaction } from "../bitcoin/block.ts";
import { feeAt, minOf } from "../fees/rate.ts";
import { recordNames, textIn } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import type { SignedTransaction, SpendableOutput } from "./sign.ts";

/** In virtual bytes: a payout with 100 payments, and its child. */
const RESERVE_SIZE = 5_000;
const MAX_SHARE = 4n;
const MIN_RESERVE = 10_000n;

export interface ReserveInput {
  /** All that the committer has, in satoshis. */
  readonly balance: bigint;
  /** Its coins that the commit need not spend. */
  readonly coins: readonly SpendableOutput[];
  /** The unconfirmed transactions before the commit. */
  readonly ancestors: readonly SignedTransaction[];
  readonly maxFeeRate: number;
}

/** The coin that a commit leaves alone, or the value of the one that it splits off. */
export function planReserve(input: ReserveInput): { readonly kept?: SpendableOutput; readonly split?: bigint } {
  const wanted = minOf(input.balance / MAX_SHARE, feeAt(input.maxFeeRate, RESERVE_SIZE));
  const kept = input.coins.find(({ value }) => wanted <= 2n * value && value <= 2n * wanted);
  if (kept) return { kept };
  return wanted < MIN_RESERVE || input.ancestors.some(splitsReserve) ? {} : { split: wanted };
}

const splitsReserve = ({ raw }: SignedTransaction): boolean =>
  readTransaction(raw).outputs.some(({ value }, index) => index > 0 && value > 0n);

/** The committer's coins that a payout's child spends, as `ID:INDEX`. Commitments leave them alone. */
export const lentCoins = (records: Records): readonly string[] =>
  textIn(records, recordNames.lentCoins)?.split(" ") ?? [];

export const lentCoinsChange = (outpoints: readonly string[]): RecordChange => [
  recordNames.lentCoins,
  Buffer.from(outpoints.join(" ")),
];
