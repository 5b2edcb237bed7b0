import { hashHeader } from "../../block/header.ts";
import { type CallArguments, feesOf, requireChain, zeroAddress } from "../call/arguments.ts";
import type { BlockState } from "../call/caller.ts";
import { environmentOf, overrideEnvironment } from "../call/environment.ts";
import { layerOverrides } from "../call/layer-overrides.ts";
import { fieldsOf, unsignedTransaction } from "../call/transaction.ts";
import type { Context } from "../context.ts";
import type { TraceConfig } from "./config.ts";
import { beginTracing, traceOne } from "./trace.ts";

/** Answers `debug_traceCall`: traces a call and returns JSON text. */
export function traceCall(context: Context, base: BlockState, given: CallArguments, config: TraceConfig): string {
  const { chain, caller } = context;
  requireChain(given, chain.chainId);
  const { stateOverrides: overrides = [] } = config;
  const number = base.header.number + 1n;
  // Wallets simulate in the next block. As in geth, BLOCKHASH then knows this one.
  const header =
    config.blockOverrides?.number === number
      ? { ...base.header, number, parentHash: hashHeader(base.header) }
      : base.header;
  const environment = overrideEnvironment(environmentOf(chain, header), config.blockOverrides);
  const isFree = feesOf(given, environment.baseFee).gasPrice === 0n;
  const gasLimit = caller.capGas(given.gas);
  const block = { ...environment, ...(isFree && { baseFee: 0n, blobBaseFee: 0n }) };
  const rules = chain.forks.rulesOf({ ...base.header, number: block.number, timestamp: block.timestamp });
  const state = layerOverrides(base.state, overrides);
  const sender = given.from ?? zeroAddress;
  const nonce = state.account(sender)?.nonce ?? 0n;
  const { chainId } = chain;
  const transaction = unsignedTransaction(
    fieldsOf(given, { nonce, gasLimit, chainId, baseFee: block.baseFee }),
    sender,
  );
  const { machine, precompiles } = caller;
  precompiles.move(overrides, rules);
  try {
    machine.begin(block, rules, state);
    const traceContext = { rules, coinbase: block.coinbase, state, firstLogIndex: 0 };
    const unchecked = { code: true, nonce: true, fee: true, blockGas: true };
    return traceOne(beginTracing(context), transaction, traceContext, config, unchecked).text;
  } finally {
    precompiles.move([], rules);
  }
}
