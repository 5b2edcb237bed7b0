/**
 * Sends a forward or a refund, or replaces it by one with a higher fee. Nothing is recorded: all versions spend the same
 * coin, so it does not matter which one is confirmed, and the mempool tells what the last one paid.
 */
import type { Bytes } from "@coracle/evm";
import { refusalKind } from "../../bitcoin/errors.ts";
import { codeOf, messageOf } from "../../errors.ts";
import {
  bidAgainst,
  type FeeMarket,
  highestAffordable,
  type MempoolEntry,
  minReplacementRate,
  rateOf,
} from "../../fees/rate.ts";
import type { BridgeContext } from "../context.ts";
import type { UnsignedTransaction } from "../ledger/plan.ts";
import type { SigningProposal } from "../ledger/vaults.ts";
import { signChecked } from "../transaction-signer.ts";

export interface BidRequest {
  readonly market: FeeMarket;
  /** The version in the mempool. */
  readonly entry: MempoolEntry | undefined;
  readonly proposal: Omit<SigningProposal, "feeRate" | "numbers">;
  readonly planAt: (feeRate: number) => UnsignedTransaction | undefined;
}

/** Why Bitcoin's node has no version of the transaction, or no better one. */
export interface Setback {
  readonly cause: "fee" | "signers" | "bitcoin";
  readonly text: string;
}

export const FEE_TOO_HIGH: Setback = { cause: "fee", text: "the fee would take too much of it" };

export async function bid(context: BridgeContext, request: BidRequest): Promise<Setback | undefined> {
  const { market, entry, proposal, planAt } = request;
  const wanted = bidAgainst(market, entry, context.maxFeeRate);
  if (wanted === undefined || entry?.missedBlocks === 0) return undefined;
  const best = highestAffordable(entry ? minReplacementRate(market, rateOf(entry)) : wanted, wanted, (feeRate) => {
    const planned = planAt(feeRate);
    return planned && { planned, feeRate };
  });
  if (!best) return FEE_TOO_HIGH;
  let signed: Bytes;
  try {
    signed = await signChecked(context, best.planned, { ...proposal, numbers: [], feeRate: best.feeRate });
  } catch (error) {
    if (codeOf(error) !== "refused") throw error;
    return { cause: "signers", text: messageOf(error) };
  }
  return broadcast(context, signed);
}

export async function broadcast({ bitcoin }: BridgeContext, transaction: Bytes): Promise<Setback | undefined> {
  const reason = await bitcoin.send(transaction);
  const hasVersion = reason === undefined || ["conflict", "missing-inputs", "known"].includes(refusalKind(reason));
  return hasVersion ? undefined : { cause: "bitcoin", text: `Bitcoin refuses it: ${reason}` };
}
