import { GAS_PER_BLOB } from "../forks/rules.ts";
import type { Executable, Hash } from "../types.ts";

/** What the pool needs of a transaction. It returns the same object, so callers can add fields of their own. */
export interface PoolTransaction extends Executable {
  readonly hash: Hash;
  readonly type: number;
}

/** A transaction in the pool. */
export interface Entry<T extends PoolTransaction = PoolTransaction> {
  readonly transaction: T;
  readonly sender: string;
  readonly hash: string;
  /** The size in bytes, as received. */
  readonly size: number;
  /** The maximum that the transaction can cost its sender, in wei. */
  readonly cost: bigint;
  /** An increasing number. Among transactions that pay the same, the earlier one comes first. */
  readonly order: number;
  /** Milliseconds since 1970. */
  readonly addedAt: number;
}

/** Returns the cost of gas, blobs and value at the highest prices that the transaction allows. */
export function costOf(transaction: PoolTransaction): bigint {
  const blobs =
    BigInt(transaction.blobVersionedHashes?.length ?? 0) * GAS_PER_BLOB * (transaction.maxFeePerBlobGas ?? 0n);
  return transaction.gasLimit * transaction.maxFeePerGas + transaction.value + blobs;
}

/** What the block's producer gets per unit of gas. Negative if the transaction can't pay this base fee. */
export function tipAt(transaction: PoolTransaction, baseFee: bigint): bigint {
  const rest = transaction.maxFeePerGas - baseFee;
  return rest < transaction.maxPriorityFeePerGas ? rest : transaction.maxPriorityFeePerGas;
}
