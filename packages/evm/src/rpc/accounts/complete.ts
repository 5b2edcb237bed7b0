import { blockStateAt, stateForEstimate } from "../block-state.ts";
import { type CallArguments, dataOf, requireChain, zeroAddress } from "../call/arguments.ts";
import { estimateGas } from "../call/estimate.ts";
import { fieldsOf, requireSignable } from "../call/transaction.ts";
import type { Context } from "../context.ts";
import { failed } from "../errors.ts";
import { suggestTip } from "../fees.ts";

/** Fills in nonce, gas and fees if the caller left them out. The result is not signed yet. */
export async function complete(context: Context, given: CallArguments) {
  const { backend, caller, chain } = context;
  requireChain(given, chain.chainId);
  requireSignable(given);
  if (!given.to && dataOf(given).length === 0) throw failed("contract creation without any data provided");
  const tip = await suggestTip(chain, backend.pool);
  const base = blockStateAt(context);
  const baseFee = base.header.baseFeePerGas;
  const call = withFees(given, baseFee, tip);
  const sender = given.from ?? zeroAddress;
  const nonce = given.nonce ?? (await backend.pool.nonce(sender));
  const gasLimit = given.gas ?? estimateGas(caller, await stateForEstimate(context), { ...call, nonce });
  return { ...fieldsOf(call, { nonce, gasLimit, chainId: chain.chainId, baseFee: baseFee ?? 0n }), sender };
}

function withFees(given: CallArguments, baseFee: bigint | undefined, tip: bigint): CallArguments {
  if (given.gasPrice !== undefined) return given;
  if (baseFee === undefined) return { ...given, gasPrice: tip };
  const maxPriorityFeePerGas = given.maxPriorityFeePerGas ?? tip;
  // Twice the base fee is still enough after five full blocks, each of which raises it by an eighth.
  const maxFeePerGas = given.maxFeePerGas ?? baseFee * 2n + maxPriorityFeePerGas;
  if (maxFeePerGas < maxPriorityFeePerGas)
    throw failed(`maxFeePerGas (${maxFeePerGas}) < maxPriorityFeePerGas (${maxPriorityFeePerGas})`);
  return { ...given, maxFeePerGas, maxPriorityFeePerGas };
}
