import { toHex, toQuantity } from "../../bytes/hex.ts";
import { blockId } from "../block-id.ts";
import { blockStateOrPending, stateForEstimate, withBlockState } from "../block-state.ts";
import { createAccessList } from "../call/access-list.ts";
import { callArguments } from "../call/arguments.ts";
import { estimateGas } from "../call/estimate.ts";
import { blockOverrides, stateOverrides } from "../call/overrides.ts";
import { outputOf } from "../call/revert.ts";
import { codes, RpcError } from "../errors.ts";
import { formatAccessList } from "../format/transaction.ts";
import { optional } from "../parameters.ts";
import { simulation } from "../simulate/plan.ts";
import { simulate } from "../simulate/simulate.ts";
import { type Methods, method } from "./method.ts";

/** Methods that execute calls without changing anything. */
export const executionMethods: Methods = {
  eth_call: method(
    [callArguments, optional(blockId), optional(stateOverrides), optional(blockOverrides)],
    (context, call, id, state, block) =>
      withBlockState(context, id, (base) => toHex(outputOf(context.caller.call(base, call, { state, block })))),
  ),
  eth_estimateGas: method(
    [callArguments, optional(blockId), optional(stateOverrides), optional(blockOverrides)],
    async (context, call, id, state, block) =>
      toQuantity(estimateGas(context.caller, await stateForEstimate(context, id), call, { state, block })),
  ),
  eth_createAccessList: method(
    [callArguments, optional(blockId), optional(stateOverrides)],
    async (context, call, id, state) => {
      const { list, result } = createAccessList(context.caller, await blockStateOrPending(context, id), call, {
        state,
      });
      return {
        accessList: formatAccessList(list),
        ...(result.error !== undefined && { error: result.error }),
        gasUsed: toQuantity(result.gasUsed),
      };
    },
  ),
  eth_simulateV1: method([simulation, optional(blockId)], async (context, request, id) => {
    if (!context.limits.hasSimulate) throw new RpcError(codes.methodNotFound, "eth_simulateV1 is switched off here");
    return simulate(context, await blockStateOrPending(context, id), request);
  }),
};
