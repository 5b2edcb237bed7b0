/** Builds a new block, from the transaction pool or from given transactions. */
import type { Withdrawal } from "../block/block.ts";
import { nextBaseFee, nextExcessBlobGas } from "../block/fees.ts";
import { type Header, hashHeader } from "../block/header.ts";
import type { BlockRun, BlockStart, RunContext } from "../block/run.ts";
import { EvmError } from "../errors.ts";
import { InvalidTransaction } from "../execute/errors.ts";
import type { ChainRules } from "../forks/rules.ts";
import type { Pool } from "../pool/pool.ts";
import { checkTransaction } from "../transaction/check.ts";
import { recoverSenders } from "../transaction/senders.ts";
import type { SystemCall } from "../transaction/system.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { Address, Bytes, Hash } from "../types.ts";

/** The choices of a block's producer. Only the timestamp is required. */
export interface BlockTemplate {
  /** Seconds since 1970. Must be later than the parent's. */
  readonly timestamp: bigint;
  readonly coinbase?: Address;
  /** Default: the parent's. */
  readonly gasLimit?: bigint;
  readonly prevRandao?: Hash;
  /** Replaces the base fee that follows from the parent. */
  readonly baseFee?: bigint;
  readonly extraData?: Bytes;
  readonly parentBeaconBlockRoot?: Hash;
  readonly withdrawals?: readonly Withdrawal[];
  /** The system transaction that opens the block. Allowed only with `ChainOptions.hasSystemTransactions`. */
  readonly systemCall?: SystemCall;
  /** Exactly these transactions, instead of the pool's. Building throws `invalid-block` if one is invalid. */
  readonly transactions?: readonly Transaction[];
  /** Transactions that come before those of the pool. Building throws `invalid-block` if one can't be in the block. */
  readonly first?: readonly Transaction[];
  /** The maximum total size of the transactions from the pool. */
  readonly maxBytes?: number;
  /** Called between transactions. If it returns true, the block ends with the transactions it has. */
  readonly isTimeUp?: () => boolean;
}

const zeroHash = new Uint8Array(32);
const zeroAddress = new Uint8Array(20);
const MIN_GAS = 21_000n;

export function blockStartAfter(
  parent: Header,
  template: BlockTemplate,
  { forks }: Pick<RunContext, "forks">,
): BlockStart {
  const number = parent.number + 1n;
  const rules = forks.rules(number, template.timestamp);
  if (!rules.isMerge)
    throw new EvmError(
      "unsupported",
      "This chain is still mined by proof of work, which this engine checks but can't do.",
    );
  return {
    parentHash: hashHeader(parent),
    coinbase: template.coinbase ?? zeroAddress,
    difficulty: 0n,
    number,
    gasLimit: template.gasLimit ?? parent.gasLimit,
    timestamp: template.timestamp,
    mixHash: template.prevRandao ?? zeroHash,
    baseFeePerGas: template.baseFee ?? nextBaseFee(parent),
    ...(rules.isCancun && {
      excessBlobGas: nextExcessBlobGas(parent, rules),
      parentBeaconBlockRoot: template.parentBeaconBlockRoot ?? zeroHash,
    }),
  };
}

/** Executes the pool's best transactions until the block is full. Removes those that turn out to be invalid. */
export function fillFromPool(
  run: BlockRun,
  start: BlockStart,
  template: BlockTemplate,
  pool: Pool<Transaction>,
): readonly Transaction[] {
  const included: Transaction[] = [];
  let bytesLeft = template.maxBytes ?? Number.POSITIVE_INFINITY;
  const best = pool.best(start.baseFeePerGas);
  for (let entry = best.peek(); entry; entry = best.peek()) {
    const gasLeft = start.gasLimit - run.gasUsed;
    if (gasLeft < MIN_GAS || template.isTimeUp?.()) break;
    const { transaction, size } = entry;
    const blobs = transaction.blobVersionedHashes?.length ?? 0;
    const isFitting = transaction.gasLimit <= gasLeft && size <= bytesLeft && blobs <= run.blobsLeft;
    if (isFitting && tryExecute(run, transaction, pool)) {
      included.push(transaction);
      bytesLeft -= size;
      best.take();
    } else best.skipSender();
  }
  return included;
}

/** Executes these transactions in order, and returns them. Throws `invalid-block` unless all are valid. */
export function transactAll(run: BlockRun, all: readonly Transaction[], rules: ChainRules): readonly Transaction[] {
  try {
    recoverSenders(all);
    for (const transaction of all) {
      checkTransaction(transaction, rules);
      run.transact(transaction);
    }
    return all;
  } catch (cause) {
    if (!(cause instanceof InvalidTransaction || cause instanceof EvmError)) throw cause;
    throw new EvmError("invalid-block", `A transaction can't be in the block: ${cause.message}`, { cause });
  }
}

function tryExecute(run: BlockRun, transaction: Transaction, pool: Pool<Transaction>): boolean {
  try {
    run.transact(transaction);
    return true;
  } catch (error) {
    if (!(error instanceof InvalidTransaction)) throw error;
    pool.remove(transaction);
    return false;
  }
}
