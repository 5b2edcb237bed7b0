/** Runs a tracer over a transaction or a block, for the `debug_trace*` methods. */
import type { Block } from "../../backend.ts";
import { createdAddress } from "../../crypto/address.ts";
import { ExecutionAborted } from "../../execute/errors.ts";
import type { TransactOptions } from "../../execute/machine.ts";
import type { Transaction } from "../../transaction/transaction.ts";
import type { Address, ForkRules, StateReader, TransactionResult } from "../../types.ts";
import { ResponseBudget } from "../budget.ts";
import { deadlineIn } from "../call/deadline.ts";
import { overlayState, StateLayer } from "../call/layer.ts";
import type { Context } from "../context.ts";
import { failed } from "../errors.ts";
import { type TraceConfig, timeoutOf, tracerConfigOf } from "./config.ts";
import { beginReplay, type ReplayContext, replayTransaction, takeChanges } from "./replay.ts";
import { type TracedTransaction, type TracerFactory, tracerFactory } from "./tracers.ts";

/** What the traces of one request share. */
export interface TraceSession extends ReplayContext {
  readonly budget: ResponseBudget;
}

export const beginTracing = ({
  chain,
  caller,
  limits,
}: Pick<Context, "chain" | "caller" | "limits">): TraceSession => ({
  chain,
  machine: caller.machine,
  deadline: deadlineIn(limits.traceTimeoutMs),
  budget: new ResponseBudget(limits, "trace one transaction at a time, with onlyTopCall, disableStack or a limit"),
});

export interface TraceContext {
  readonly rules: ForkRules;
  readonly coinbase: Address;
  /** The state on which the machine's current block is based. */
  readonly state: StateReader;
  readonly firstLogIndex: number;
}

/** Traces one transaction on the machine's current state. Returns the trace as JSON text. */
export function traceOne(
  replayer: TraceSession,
  transaction: Transaction,
  context: TraceContext,
  config: TraceConfig,
  unchecked?: TransactOptions["unchecked"],
): { readonly text: string; readonly result: TransactionResult } {
  const recorder = makeRecorder(replayer, transaction, context, config, tracerFactory(config.tracer));
  const { shouldAbort } = deadlineIn(timeoutOf(config));
  try {
    const result = replayTransaction(replayer, transaction, {
      tracer: recorder,
      shouldAbort,
      ...(unchecked && { unchecked }),
    });
    return { text: recorder.result(result), result };
  } catch (error) {
    throw error instanceof ExecutionAborted ? failed("execution timeout") : error;
  }
}

/** Traces all transactions of a block, or only the one at `index`. */
export function* traceBlock(
  replayer: TraceSession,
  parent: StateReader,
  block: Block,
  config: TraceConfig,
  index?: number,
): Generator<{ readonly transaction: Transaction; readonly text: string }> {
  const { header, transactions } = block;
  const rules = replayer.chain.forks.rulesOf(header);
  const layer = config.tracer === "prestateTracer" ? new StateLayer(parent) : undefined;
  beginReplay(replayer, parent, block);
  let firstLogIndex = 0;
  for (const [i, transaction] of transactions.entries()) {
    if (index !== undefined && i < index) {
      firstLogIndex += replayTransaction(replayer, transaction).logs.length;
      continue;
    }
    if (layer) takeChanges(replayer, layer, block);
    const context = { rules, coinbase: header.coinbase, state: layer ?? parent, firstLogIndex };
    const { text, result } = traceOne(replayer, transaction, context, config);
    firstLogIndex += result.logs.length;
    yield { transaction, text };
    if (i === index) return;
  }
}

function makeRecorder(
  { machine, budget }: TraceSession,
  transaction: Transaction,
  { rules, coinbase, state, firstLogIndex }: TraceContext,
  config: TraceConfig,
  factory: TracerFactory,
) {
  const { sender, to, nonce, gasLimit, authorizationList = [] } = transaction;
  const currentState = () => overlayState(state, machine.changes());
  const traced: TracedTransaction = {
    from: sender,
    to: to ?? createdAddress(sender, nonce),
    isCreation: to === undefined,
    gasLimit,
    coinbase,
    authorities: authorizationList.flatMap(({ authority }) => (authority ? [authority] : [])),
    rules,
    firstLogIndex,
    before: currentState,
    after: currentState,
  };
  return factory(traced, tracerConfigOf(config), budget);
}
