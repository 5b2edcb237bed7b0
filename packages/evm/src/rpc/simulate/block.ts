/** Executes the calls of one block of `eth_simulateV1`. */
import type { Block, Header, Receipt } from "../../backend.ts";
import { transactionsRootOf, withdrawalsRootOf } from "../../block/block.ts";
import { bloomOf, joinBlooms } from "../../block/bloom.ts";
import { receiptsRootOf } from "../../block/receipt.ts";
import { payRewards } from "../../block/rewards.ts";
import { collectRequests, payWithdrawals, requestsHashOf, startBlock } from "../../block/system.ts";
import { ExecutionAborted, type InvalidReason, InvalidTransaction } from "../../execute/errors.ts";
import { type ChainRules, GAS_PER_BLOB } from "../../forks/rules.ts";
import type { Transaction } from "../../transaction/transaction.ts";
import type { Address, BlockContext, Bytes, Hash, StateChanges, TransactionResult } from "../../types.ts";
import { logBytes, type ResponseBudget } from "../budget.ts";
import { type CallArguments, zeroAddress } from "../call/arguments.ts";
import type { CallExecutor } from "../call/caller.ts";
import type { Deadline } from "../call/deadline.ts";
import { fieldsOf, unsignedTransaction } from "../call/transaction.ts";
import { codes, RpcError } from "../errors.ts";
import type { SimulatedBlock } from "./plan.ts";
import { type IndexedLog, SimulatedLogs } from "./transfers.ts";

/** The settings that all blocks of one request share. */
export interface Settings {
  readonly caller: CallExecutor;
  readonly chainId: bigint;
  readonly depositContract: Address | undefined;
  readonly isValidated: boolean;
  readonly withTransfers: boolean;
  readonly deadline: Deadline;
  readonly budget: ResponseBudget;
  /** The gas that the request may still use. Without a limit, it starts very high. */
  gasBudget: bigint;
}

export interface SimulatedCall {
  readonly result: TransactionResult;
  readonly logs: readonly IndexedLog[];
  /** Whether the call wanted more gas than the request may use. */
  readonly isCapped: boolean;
}

export interface SimulatedBlockResult {
  readonly block: Block;
  readonly calls: readonly SimulatedCall[];
}

/**
 * Executes the calls of one block and completes its header. The machine must have begun the block. `rootOf` returns the
 * state's root.
 */
export function executeBlock(
  settings: Settings,
  { calls: givenCalls = [], blockOverrides }: SimulatedBlock,
  { header, rules, context }: { readonly header: Header; readonly rules: ChainRules; readonly context: BlockContext },
  rootOf: (changes: StateChanges) => Hash,
): SimulatedBlockResult {
  const { machine } = settings.caller;
  startBlock(systemCallerOf(settings), header, rules);
  const logs = new SimulatedLogs(settings.withTransfers);
  const [transactions, calls, receipts]: [Transaction[], SimulatedCall[], Receipt[]] = [[], [], []];
  let gasUsed = 0n;
  for (const given of givenCalls) {
    const { transaction, isCapped } = toTransaction(settings, given, context, context.gasLimit - gasUsed);
    const result = transact(settings, transaction, logs);
    gasUsed += result.gasUsed;
    settings.gasBudget -= result.gasUsed;
    transactions.push(transaction);
    const call = { result, logs: logs.take(), isCapped };
    settings.budget.spend(callBytes(call));
    calls.push(call);
    receipts.push(receiptOf(transaction, result, gasUsed));
  }
  const withdrawals = rules.isShanghai ? (blockOverrides?.withdrawals ?? []).map(toWithdrawal) : undefined;
  const requestsHash = rules.isPrague ? requestsHashOf(requestsOf(settings, receipts)) : undefined;
  payWithdrawals(machine, withdrawals ?? []);
  payRewards(machine, header, [], rules);
  const blobs = transactions.reduce((sum, { blobVersionedHashes = [] }) => sum + blobVersionedHashes.length, 0);
  const finished: Header = {
    ...header,
    gasUsed,
    stateRoot: rootOf(machine.changes()),
    transactionsRoot: transactionsRootOf(transactions),
    receiptsRoot: receiptsRootOf(receipts),
    logsBloom: joinBlooms(receipts.map(({ logsBloom }) => logsBloom)),
    ...(withdrawals && { withdrawalsRoot: withdrawalsRootOf(withdrawals) }),
    ...(rules.isCancun && { blobGasUsed: GAS_PER_BLOB * BigInt(blobs) }),
    ...(requestsHash && { requestsHash }),
  };
  return { block: { header: finished, transactions, ommers: [], ...(withdrawals && { withdrawals }) }, calls };
}

/** The machine for system calls. Overrides may have replaced their contracts, so they too end at the deadline. */
const systemCallerOf = ({ caller: { machine }, deadline }: Settings) => ({
  startCalls: machine.startCalls ?? [],
  account: (address: Address) => machine.account(address),
  ...(machine.setAccount && { setAccount: machine.setAccount.bind(machine) }),
  systemCall: (to: Address, data: Bytes) => withDeadline(deadline, () => machine.systemCall(to, data, deadline)),
});

function withDeadline(deadline: Deadline, execute: () => TransactionResult): TransactionResult {
  if (deadline.shouldAbort()) throw deadline.error();
  try {
    return execute();
  } catch (error) {
    throw error instanceof ExecutionAborted ? deadline.error() : error;
  }
}

/** Estimates a call's JSON size. Failed output appears twice: in hex, and as text with up to 6 characters per byte. */
const callBytes = ({ result: { output, error }, logs }: SimulatedCall): number =>
  logs.reduce((sum, { log }) => sum + logBytes(log), (error === undefined ? 2 : 8) * output.length);

const requestsOf = (settings: Settings, receipts: readonly Receipt[]) =>
  collectRequests(
    systemCallerOf(settings),
    receipts.flatMap(({ logs }) => logs),
    settings.depositContract,
  );

/** Converts a call into a transaction. By default it may use all gas that is left in the block and for the request. */
function toTransaction(
  { caller, chainId, gasBudget }: Settings,
  given: CallArguments,
  block: BlockContext,
  gasLeft: bigint,
) {
  const sender = given.from ?? zeroAddress;
  const nonce = given.nonce ?? caller.machine.account(sender)?.nonce ?? 0n;
  const gas = given.gas ?? gasLeft;
  if (gas > gasLeft)
    throw new RpcError(codes.blockGasLimitReached, `block gas limit reached: remaining: ${gasLeft}, required: ${gas}`);
  const gasLimit = gas < gasBudget ? gas : gasBudget;
  const fields = fieldsOf(given, { nonce, gasLimit, chainId, baseFee: block.baseFee });
  return { transaction: unsignedTransaction(fields, sender), isCapped: gasLimit < gas };
}

function transact(settings: Settings, transaction: Transaction, tracer: SimulatedLogs): TransactionResult {
  const { caller, deadline, isValidated } = settings;
  const unchecked = { code: true, nonce: !isValidated, fee: !isValidated };
  try {
    const { shouldAbort } = deadline;
    return withDeadline(deadline, () => caller.machine.transact(transaction, { tracer, unchecked, shouldAbort }));
  } catch (error) {
    throw error instanceof InvalidTransaction ? toRpcError(error, transaction.gasLimit) : error;
  }
}

const toWithdrawal = (given: NonNullable<NonNullable<SimulatedBlock["blockOverrides"]>["withdrawals"]>[number]) => ({
  index: given.index ?? 0n,
  validatorIndex: given.validatorIndex ?? 0n,
  address: given.address ?? zeroAddress,
  amount: given.amount ?? 0n,
});

const receiptOf = ({ type }: Transaction, { status, logs }: TransactionResult, cumulativeGasUsed: bigint): Receipt => ({
  type,
  status,
  cumulativeGasUsed,
  logsBloom: bloomOf(logs),
  logs,
});

/** The error codes of `eth_simulateV1` for invalid transactions. */
const codesByReason: Partial<Record<InvalidReason, number>> = {
  NONCE_TOO_LOW: codes.nonceTooLow,
  NONCE_TOO_HIGH: codes.nonceTooHigh,
  TIP_ABOVE_FEE_CAP: codes.invalidParameters,
  FEE_CAP_TOO_LOW: codes.baseFeeTooLow,
  INSUFFICIENT_FUNDS: codes.insufficientFunds,
  INTRINSIC_GAS: codes.intrinsicGas,
  INIT_CODE_TOO_LARGE: codes.initCodeTooLarge,
};

const toRpcError = ({ reason, message }: InvalidTransaction, gas: bigint): RpcError =>
  new RpcError(codesByReason[reason] ?? codes.internal, `err: ${message} (supplied gas ${gas})`);
