/** Executes the transactions of a stored block again, for tracing. */
import type { Block, ChainReader } from "../../backend.ts";
import { startBlock } from "../../block/system.ts";
import { ExecutionAborted, InvalidTransaction } from "../../execute/errors.ts";
import type { Machine, TransactOptions } from "../../execute/machine.ts";
import type { Transaction } from "../../transaction/transaction.ts";
import type { StateChanges, StateReader, TransactionResult } from "../../types.ts";
import type { Deadline } from "../call/deadline.ts";
import { environmentOf } from "../call/environment.ts";
import type { StateLayer } from "../call/layer.ts";
import { failed } from "../errors.ts";

export interface ReplayContext {
  readonly chain: ChainReader;
  readonly machine: Machine;
  /** For all transactions together. */
  readonly deadline?: Deadline;
}

/** Starts a block on its parent's state and makes the calls before the first transaction. */
export function beginReplay(
  { chain, machine }: ReplayContext,
  parent: StateReader,
  { header }: Pick<Block, "header">,
): void {
  const rules = chain.forks.rulesOf(header);
  machine.begin(environmentOf(chain, header), rules, parent);
  startBlock(machine, header, rules);
}

/**
 * Executes a transaction of an existing block again. It was valid before, so a refusal means a defect in this program
 * or its store.
 */
export function replayTransaction(
  { machine, deadline }: ReplayContext,
  transaction: Transaction,
  options: TransactOptions = {},
): TransactionResult {
  if (deadline?.shouldAbort()) throw deadline.error();
  const shouldAbort = () => deadline?.shouldAbort() === true || options.shouldAbort?.() === true;
  try {
    return machine.transact(transaction, { ...options, shouldAbort });
  } catch (error) {
    if (error instanceof ExecutionAborted && deadline?.shouldAbort()) throw deadline.error();
    throw error instanceof InvalidTransaction ? failed(`tracing failed: ${error.message}`) : error;
  }
}

/** Executes all transactions of a block. The machine then contains their changes. */
export function replayBlock(replayer: ReplayContext, parent: StateReader, block: Block): void {
  beginReplay(replayer, parent, block);
  for (const transaction of block.transactions) replayTransaction(replayer, transaction);
}

/**
 * Moves the machine's changes into `layer`, which lies on the parent's state, and returns them. The machine lists all
 * changes since it began, so asking it after each transaction would otherwise take quadratic time.
 */
export function takeChanges({ chain, machine }: ReplayContext, layer: StateLayer, { header }: Block): StateChanges {
  const changes = machine.changes();
  layer.add(changes);
  machine.begin(environmentOf(chain, header), chain.forks.rulesOf(header), layer);
  return changes;
}
