import type { Header } from "../../backend.ts";
import { hashHeader } from "../../block/header.ts";
import { fromHex, toHex, toQuantity } from "../../bytes/hex.ts";
import type { StoredBlockState } from "../block-state.ts";
import { ResponseBudget } from "../budget.ts";
import { environmentOf, overrideEnvironment } from "../call/environment.ts";
import { changesOf } from "../call/layer-overrides.ts";
import { REVERTED, revertError } from "../call/revert.ts";
import type { Context } from "../context.ts";
import { codes, errorBody } from "../errors.ts";
import { formatBlock } from "../format/block.ts";
import type { Json } from "../format/header.ts";
import { formatLog } from "../format/receipt.ts";
import { executeBlock, type Settings, type SimulatedBlockResult, type SimulatedCall } from "./block.ts";
import { draftHeader } from "./header.ts";
import { planBlocks, type Simulation } from "./plan.ts";

/** Answers `eth_simulateV1`: builds blocks on `base` from unsigned calls. Stores nothing. */
export function simulate(context: Context, base: StoredBlockState, request: Simulation): readonly Json[] {
  const { chain, caller } = context;
  const settings: Settings = {
    caller,
    chainId: chain.chainId,
    depositContract: chain.forks.depositContract === undefined ? undefined : fromHex(chain.forks.depositContract),
    isValidated: request.validation === true,
    withTransfers: request.traceTransfers === true,
    deadline: caller.deadline(),
    budget: new ResponseBudget(context.limits, "simulate fewer calls at once"),
    gasBudget: caller.capGas(undefined),
  };
  const simulated = new Map<string, Header>();
  // Copy the fields one by one, because methods of a class can't be spread.
  const ancestry = {
    chainId: chain.chainId,
    forks: chain.forks,
    header: (hash: Uint8Array) => simulated.get(toHex(hash)) ?? chain.header(hash),
  };
  let state = chain.draft(base.parent, { accounts: [], codes: [] });
  let parent = base.header;
  try {
    return planBlocks(request, base.header).map((planned) => {
      const { header, rules } = draftHeader(chain, parent, planned, settings.isValidated);
      const { blobBaseFee } = planned.blockOverrides ?? {};
      const block = overrideEnvironment(
        environmentOf(ancestry, header),
        blobBaseFee === undefined ? undefined : { blobBaseFee },
      );
      const overrides = planned.stateOverrides ?? [];
      caller.precompiles.move(overrides, rules);
      if (overrides.length > 0) state = chain.draft(state, changesOf(state.reader, overrides));
      caller.machine.begin(block, rules, state.reader);
      const executed = executeBlock(settings, planned, { header, rules, context: block }, (changes) => {
        state = chain.draft(state, changes);
        return state.root;
      });
      parent = executed.block.header;
      simulated.set(toHex(hashHeader(parent)), parent);
      return format(executed, request.returnFullTransactions === true);
    });
  } finally {
    caller.precompiles.move([], chain.forks.rulesOf(base.header));
  }
}

function format({ block, calls }: SimulatedBlockResult, isFull: boolean): Json {
  const hash = hashHeader(block.header);
  return {
    ...formatBlock(block, hash, isFull),
    calls: calls.map((call, transactionIndex) => {
      const transactionHash = block.transactions[transactionIndex]!.hash;
      const position = { header: block.header, hash, transactionHash, transactionIndex };
      return {
        returnData: call.result.error === undefined ? toHex(call.result.output) : "0x",
        logs: call.logs.map(({ log, index }) => formatLog(log, { ...position, logIndex: index })),
        gasUsed: toQuantity(call.result.gasUsed),
        maxUsedGas: toQuantity(call.result.gasUsed + call.result.gasRefunded),
        status: toQuantity(call.result.status),
        ...errorOf(call),
      };
    }),
  };
}

function errorOf({ result: { error, output }, isCapped }: SimulatedCall) {
  if (error === undefined) return {};
  if (error === REVERTED) return { error: errorBody(revertError(output)) };
  const note = isCapped ? " (gas limit was capped by the RPC server's global gas cap)" : "";
  return { error: { message: `${error}${note}`, code: codes.vmError } };
}
