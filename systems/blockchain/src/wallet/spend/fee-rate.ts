/** Chooses the fee rate of a payment. Rates are in satoshis per virtual byte. */

import { WalletError } from "../../wallet-error.ts";
import type { WalletConfig } from "../config.ts";

/** 1 coin per 1000 virtual bytes, as in Bitcoin Core. */
const MAX_FEE_RATE = 100_000;
const DEFAULT_TARGET_BLOCKS = 6;
const FALLBACK_FEE_RATE = 2;

export interface FeeRequest {
  readonly feeRate?: number | undefined;
  readonly confirmationTarget?: number | undefined;
  /** Take a fee rate that the mempool would refuse now. */
  readonly allowLowFee?: boolean | undefined;
}

export interface FeeRate {
  readonly rate: number;
  /** Where the rate comes from, in Bitcoin Core's words if it has them. */
  readonly reason: string;
}

/**
 * The requested rate, or else `fallback`, which the user set for all payments, or else the estimate. Except with
 * `allowLowFee`, never less than the mempool accepts. Throws `bad-fee`.
 */
export function feeRateFor(config: WalletConfig, request: FeeRequest, fallback?: number): FeeRate {
  const { pool, fallbackFeeRate = FALLBACK_FEE_RATE, lowestFeeRate = 0 } = config;
  const minimum = Math.max(pool.minimumFeeRate(), lowestFeeRate);
  if (request.feeRate !== undefined)
    return { rate: checked(request.feeRate, minimum, request), reason: "PayTxFee set" };
  if (fallback && request.confirmationTarget === undefined)
    return { rate: Math.max(fallback, minimum), reason: "PayTxFee set" };
  const estimate = pool.feeRate(request.confirmationTarget ?? config.confirmationTarget ?? DEFAULT_TARGET_BLOCKS);
  const rate = estimate ?? fallbackFeeRate;
  if (rate === 0)
    throw new WalletError(
      "unfundable",
      "Fee estimation failed. Fallbackfee is disabled. Wait a few blocks or enable -fallbackfee.",
    );
  if (rate < minimum) return { rate: minimum, reason: "Mempool Min Fee" };
  return { rate, reason: estimate === undefined ? "Fallback fee" : "Estimate" };
}

function checked(rate: number, minimum: number, { allowLowFee }: FeeRequest): number {
  if (!Number.isFinite(rate) || rate < 0 || rate > MAX_FEE_RATE)
    throw new WalletError("bad-fee", `A fee rate is at least 0 and at most ${MAX_FEE_RATE} sat/vB`);
  if (rate < minimum && !allowLowFee)
    throw new WalletError(
      "bad-fee",
      `Fee rate (${rate.toFixed(3)} sat/vB) is lower than the minimum fee rate setting (${minimum.toFixed(3)} sat/vB)`,
    );
  return rate;
}
