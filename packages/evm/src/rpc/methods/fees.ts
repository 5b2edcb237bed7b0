import { toQuantity } from "../../bytes/hex.ts";
import { blockNumber, latest, requireHeader } from "../block-id.ts";
import { invalidParameters } from "../errors.ts";
import { baseFeeAfter, blobBaseFeeAfter, feeHistory, suggestTip } from "../fees.ts";
import { list, optional, type Parameter, uint64OrNumber } from "../parameters.ts";
import { type Methods, method } from "./method.ts";

const percent: Parameter<number> = {
  read: (value) => {
    if (typeof value !== "number") throw invalidParameters("invalid argument 2: a percentile is a number");
    return value;
  },
};

/** Methods for gas prices. */
export const feeMethods: Methods = {
  eth_gasPrice: method([], async ({ chain, backend }) => {
    const head = requireHeader(chain, latest).value;
    return toQuantity((await suggestTip(chain, backend.pool)) + (head.baseFeePerGas ?? 0n));
  }),
  eth_maxPriorityFeePerGas: method([], async ({ chain, backend }) => toQuantity(await suggestTip(chain, backend.pool))),
  eth_baseFee: method([], ({ chain }) => {
    const baseFee = baseFeeAfter(chain, requireHeader(chain, latest).value);
    return baseFee === undefined ? null : toQuantity(baseFee);
  }),
  eth_blobBaseFee: method([], ({ chain }) => toQuantity(blobBaseFeeAfter(chain, requireHeader(chain, latest).value))),
  eth_feeHistory: method(
    [uint64OrNumber, blockNumber, optional(list(percent))],
    ({ chain, backend, limits, caller }, blocks, newest, percentiles = []) =>
      feeHistory(chain, backend.pool, {
        count: blocks,
        newest,
        percentiles,
        cap: limits.feeHistoryCap,
        startDeadline: () => caller.deadline(),
      }),
  ),
};
