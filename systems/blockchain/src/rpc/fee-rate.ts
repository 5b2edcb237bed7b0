/** The parameter `maxfeerate`: the maximum fee rate of a transaction, as a guard against costly mistakes. */
import { RpcError } from "./errors.ts";
import { param, withDefault } from "./method.ts";
import { satoshis } from "./values.ts";

/** In coins per 1000 virtual bytes, as in Bitcoin Core. */
const DEFAULT = 0.1;

export const maxfeerate = withDefault(
  param.amount("BTC per 1000 virtual bytes that it may pay at most; 0: any"),
  DEFAULT,
);

/** Converts it to satoshis. Undefined for any rate. */
export function maxFeeRateOf(coinsPerKvb: number): { readonly maxFeeRate: number } | undefined {
  if (coinsPerKvb >= 1)
    throw new RpcError("invalidParameter", "Fee rates larger than or equal to 1BTC/kvB are not accepted");
  const maxFeeRate = satoshis(coinsPerKvb);
  return maxFeeRate > 0 ? { maxFeeRate } : undefined;
}
