/** Validates and executes a block, and checks its header against the results. */
import { damageIn } from "@coracle/base/integrity";
import { areEqual, plainView } from "../bytes/bytes.ts";
import { toHex } from "../bytes/hex.ts";
import { EvmError } from "../errors.ts";
import { checkTransaction } from "../transaction/check.ts";
import { decodeTransaction } from "../transaction/codec.ts";
import { recoverSenders } from "../transaction/senders.ts";
import { isSystemTransaction } from "../transaction/system.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { Address, Bytes, Hash, StateChanges } from "../types.ts";
import {
  type Block,
  encodeBlock,
  ommersHashOf,
  transactionsRootOf,
  type Withdrawal,
  withdrawalsRootOf,
} from "./block.ts";
import type { Header } from "./header.ts";
import { validateOmmers } from "./ommers.ts";
import { packedReceiptsRoot, packReceipts } from "./receipt.ts";
import { type BlockEnd, BlockRun, type RunContext } from "./run.ts";
import { validateHeader } from "./validate.ts";

export interface ProcessContext<State> extends Omit<RunContext, "rootAfter"> {
  /** Applies changes to the parent's state. The caller decides whether to keep the result. */
  readonly draft: (changes: StateChanges) => State;
  /** Looks up an already recovered sender by the transaction's hash, for example in the pool. */
  readonly senderOf?: ((hash: Hash) => Address | undefined) | undefined;
  /** Looks up ancestors, which are needed to check ommers. */
  readonly blockOf: (hash: Hash) => Block | undefined;
  /** Whether a block may begin with a system transaction, which the chain itself sends. */
  readonly hasSystemTransactions?: boolean | undefined;
}

export interface ProcessedBlock<State> extends Pick<BlockEnd, "changes" | "receipts" | "burnt"> {
  readonly state: State;
  /** The receipts as a chain stores them. */
  readonly packedReceipts?: Bytes;
}

/**
 * Checks a block against its parent, executes it, and compares its header with the results. Throws `invalid-block` with
 * the broken rule or the transaction; the state is unchanged then. Does not check the proof of work of mined blocks.
 */
export function processBlock<State extends { readonly root: Hash }>(
  context: ProcessContext<State>,
  parent: Header,
  block: Block,
): ProcessedBlock<State> {
  const forks = forksOf(context, block.header);
  validateHeader(block.header, parent, forks);
  validateOmmers(block, forks, context.blockOf);
  return executeBlock(context, block);
}

/** Like `processBlock`, but trusts the header. For blocks that the node accepted before and executes again. */
export function executeBlock<State extends { readonly root: Hash }>(
  context: Omit<ProcessContext<State>, "blockOf">,
  block: Block,
): ProcessedBlock<State> {
  const { header, transactions } = block;
  const rules = forksOf(context, header).rulesOf(header);
  // Check the body before executing it, because these checks are cheap and find most invalid blocks.
  if (rules.isOsaka && encodeBlock(block).length > MAX_BLOCK_BYTES)
    throw invalid(header, `it has more than ${MAX_BLOCK_BYTES} bytes`);
  requireSame(header, bodyRootsOf(block));
  recoverSenders(transactions, context.senderOf);
  const { changes, receipts, burnt, fields } = runTransactions(context, block, transactions);
  const packedReceipts = packReceipts(receipts);
  requireSame(header, { ...fields, receiptsRoot: packedReceiptsRoot(packedReceipts) });
  const state = context.draft(changes);
  requireSame(header, { stateRoot: state.root });
  return { changes, receipts, packedReceipts, burnt, state };
}

/** Executes a block of this node's own store again. Compares its gas and its state, but not its lists' roots. */
export function repeatBlock<State extends { readonly root: Hash }>(
  context: Omit<ProcessContext<State>, "blockOf">,
  block: Block,
): State {
  const { changes, fields } = runTransactions(context, block, decodeEach(block.transactions));
  const state = context.draft(changes);
  requireSame(block.header, { ...fields, stateRoot: state.root });
  return state;
}

const forksOf = ({ forks, state }: Pick<RunContext, "forks" | "state">, { number, extraData }: Header) =>
  forks.forBlock(number, extraData, state);

/** A stored transaction would keep its decoded fields as long as the block lives, for the collector to copy. */
function* decodeEach(stored: readonly Transaction[]): Generator<Transaction> {
  for (const { encoded, sender } of stored) yield decodeTransaction(plainView(encoded), sender);
}

function runTransactions(
  context: Omit<ProcessContext<{ readonly root: Hash }>, "blockOf">,
  block: Omit<Block, "transactions">,
  transactions: Iterable<Transaction>,
): BlockEnd {
  const { header } = block;
  const forks = forksOf(context, header);
  const rules = forks.rulesOf(header);
  const run = new BlockRun({ ...context, forks, rootAfter: (changes) => context.draft(changes).root }, header);
  let index = 0;
  for (const transaction of transactions) {
    try {
      const isSystem = index === 0 && context.hasSystemTransactions && isSystemTransaction(transaction, rules.chainId);
      if (!isSystem) checkTransaction(transaction, rules);
      run.transact(transaction);
    } catch (error) {
      if (damageIn(error)) throw error;
      throw invalid(header, `transaction ${index} can't be in it: ${(error as Error).message}`, error);
    }
    index++;
  }
  return run.finish(block);
}

/** EIP-7934: the largest block that the network relays, minus a reserve for the beacon chain's data. */
export const MAX_BLOCK_BYTES = 8_388_608;

export const bodyRootsOf = ({ transactions, ommers = [], withdrawals }: Body) => ({
  ommersHash: ommersHashOf(ommers),
  transactionsRoot: transactionsRootOf(transactions),
  withdrawalsRoot: withdrawals && withdrawalsRootOf(withdrawals),
});

export interface Body {
  readonly transactions: readonly Transaction[];
  readonly ommers?: readonly Header[];
  readonly withdrawals?: readonly Withdrawal[] | undefined;
}

/** Throws `invalid-block` for the first field of the header that differs from the result. */
export function requireSame(header: Header, computed: Partial<Header>): void {
  for (const [name, value] of Object.entries(computed)) {
    const stated = header[name as keyof Header];
    const isSame =
      value instanceof Uint8Array && stated instanceof Uint8Array ? areEqual(value, stated) : value === stated;
    if (!isSame) throw invalid(header, `its ${name} is ${show(stated)}, but ${show(value)} was found`);
  }
}

const show = (value: Bytes | bigint | undefined): string =>
  value instanceof Uint8Array ? toHex(value) : String(value);

const invalid = ({ number }: Header, why: string, cause?: unknown) =>
  new EvmError("invalid-block", `Block ${number} is invalid: ${why}.`, { cause });
