/** JSON-RPC methods that estimate fees. */
import { DECAY, MAX_TARGET } from "../../mempool/fees/estimator.ts";
import type { RateRange } from "../../mempool/types.ts";
import { type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { param, withDefault } from "../method.ts";
import { coins } from "../views/numbers.ts";

const MAX_CONF_TARGET = 1008;
const confirmationTarget = param.integer(`blocks, from 1 to ${MAX_CONF_TARGET}`);

export function checkTarget(target: number): void {
  if (target < 1 || target > MAX_CONF_TARGET)
    throw new RpcError("invalidParameter", `Invalid conf_target, must be between 1 and ${MAX_CONF_TARGET}`);
}

export function estimateMode(name: string): "economical" | "conservative" {
  const mode = name.toLowerCase();
  if (mode === "conservative" || mode === "economical") return mode;
  if (mode === "unset") return "economical";
  throw new RpcError(
    "invalidParameter",
    'Invalid estimate_mode parameter, must be one of: "unset", "economical", "conservative"',
  );
}

const hundredths = (count: number): number => Math.round(count * 100) / 100;

const rangeView = (range: RateRange): object => ({
  startrange: Math.round(range.from),
  endrange: Math.round(range.to),
  withintarget: hundredths(range.within),
  totalconfirmed: hundredths(range.confirmed),
  inmempool: range.waiting,
  leftmempool: hundredths(range.failed),
});

export const feeMethods: readonly RpcMethod[] = [
  rpc(
    "estimatesmartfee",
    "Util",
    "fee rate for confirmation within some blocks",
    {
      conf_target: confirmationTarget,
      estimate_mode: withDefault(param.string("economical or conservative"), "economical"),
    },
    ({ mempool }, { conf_target: target, estimate_mode: mode }) => {
      checkTarget(target);
      const { feeRate, blocks, errors } = mempool.estimateFee(target, estimateMode(mode));
      return {
        ...(feeRate !== undefined && { feerate: coins(Math.ceil(feeRate)) }),
        ...(errors.length > 0 && { errors }),
        // Bitcoin Core names no target if it knows too little for any.
        blocks: feeRate === undefined ? 0 : blocks,
      };
    },
  ),
  rpc(
    "estimaterawfee",
    "Hidden",
    "a fee estimate with its underlying statistics",
    {
      conf_target: confirmationTarget,
      threshold: withDefault(param.number("share confirmed in time, from 0 to 1"), 0.95),
    },
    ({ mempool }, { conf_target: target, threshold }) => {
      checkTarget(target);
      if (threshold < 0 || threshold > 1) throw new RpcError("invalidParameter", "Invalid threshold");
      if (target > MAX_TARGET) return {};
      const { rate, pass, fail } = mempool.explainFee(target, threshold);
      // Of Bitcoin Core's three horizons, this node has the one in the middle.
      return {
        medium: {
          ...(rate !== undefined && { feerate: coins(rate) }),
          decay: DECAY,
          scale: 1,
          ...(rate !== undefined && pass && { pass: rangeView(pass) }),
          ...(fail && { fail: rangeView(fail) }),
          ...(rate === undefined && { errors: ["Insufficient data or no feerate found which meets threshold"] }),
        },
      };
    },
  ),
];
