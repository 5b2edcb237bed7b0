/** The transaction pool's checks that do not depend on the sender's account. */
import { floorGas, intrinsicGas } from "../execute/intrinsic.ts";
import { type ChainRules, MAX_INIT_CODE, MAX_TRANSACTION_GAS } from "../forks/rules.ts";
import type { ForkRules } from "../types.ts";
import type { PoolTransaction } from "./entry.ts";
import { PoolError, type PoolReason } from "./errors.ts";
import type { PoolLimits } from "./limits.ts";

/** The parameters of the next block. */
export interface PoolHead {
  readonly rules: ChainRules;
  readonly gasLimit: bigint;
  /** The next block's base fee. */
  readonly baseFee: bigint;
  readonly blobBaseFee: bigint;
  /** The maximum per transaction; 0 before Cancun. */
  readonly maxBlobs: number;
}

/** Includes the blob's commitment and the proofs of its cells. */
const BYTES_PER_BLOB = 137_500;

type Check = (
  transaction: PoolTransaction,
  size: number,
  head: PoolHead,
  limits: PoolLimits,
) => readonly [PoolReason, string?] | undefined;

/** Cheapest first. Each returns the arguments of a `PoolError`, or undefined if the transaction passes. */
const checks: readonly Check[] = [
  ({ type }, _, { rules }) => (isKnownType(type, rules) ? undefined : ["TYPE_NOT_SUPPORTED", `type ${type}`]),
  ({ blobVersionedHashes = [] }, size, _, { transactionBytes }) => {
    const limit = transactionBytes + blobVersionedHashes.length * BYTES_PER_BLOB;
    return size > limit ? ["OVERSIZED", `transaction size ${size}, limit ${limit}`] : undefined;
  },
  ({ to, data }, _, { rules }) =>
    rules.isShanghai && to === undefined && data.length > MAX_INIT_CODE
      ? ["INIT_CODE_TOO_LARGE", `code size ${data.length}, limit ${MAX_INIT_CODE}`]
      : undefined,
  ({ gasLimit }, _, { rules }) =>
    rules.isOsaka && gasLimit > MAX_TRANSACTION_GAS
      ? ["GAS_LIMIT_TOO_HIGH", `cap ${MAX_TRANSACTION_GAS}, tx ${gasLimit}`]
      : undefined,
  (transaction, _, { gasLimit }) => (transaction.gasLimit > gasLimit ? ["EXCEEDS_BLOCK_GAS"] : undefined),
  ({ nonce }) => (nonce >= (1n << 64n) - 1n ? ["NONCE_MAX"] : undefined),
  ({ maxFeePerGas, maxPriorityFeePerGas }) =>
    maxPriorityFeePerGas > maxFeePerGas
      ? ["TIP_ABOVE_FEE_CAP", `maxPriorityFeePerGas: ${maxPriorityFeePerGas}, maxFeePerGas: ${maxFeePerGas}`]
      : undefined,
  ({ maxPriorityFeePerGas }, _, __, { minimumTip }) =>
    maxPriorityFeePerGas < minimumTip
      ? ["BELOW_MINIMUM", `gas tip cap ${maxPriorityFeePerGas}, minimum needed ${minimumTip}`]
      : undefined,
  (transaction, _, { rules }) => {
    const needed = intrinsicGas(transaction, rules);
    return transaction.gasLimit < needed
      ? ["INTRINSIC_GAS", `gas ${transaction.gasLimit}, minimum needed ${needed}`]
      : undefined;
  },
  ({ data, gasLimit }, _, { rules }) => {
    const needed = floorGas(data, rules);
    return gasLimit < needed ? ["FLOOR_GAS", `gas ${gasLimit}, minimum needed ${needed}`] : undefined;
  },
  ({ type, blobVersionedHashes = [], to }, _, { maxBlobs }) => {
    if (type !== 3) return undefined;
    if (to === undefined) return ["BLOBS", "it can't create a contract"];
    const max = maxBlobs;
    if (blobVersionedHashes.length > 0 && blobVersionedHashes.length <= max) return undefined;
    return ["BLOBS", `it has ${blobVersionedHashes.length} blobs; 1 to ${max} are permitted`];
  },
  ({ type, authorizationList = [] }) =>
    type === 4 && authorizationList.length === 0 ? ["AUTHORIZATIONS_MISSING"] : undefined,
];

/** Throws a `PoolError` if the transaction can't be in the next block, whatever the sender's account is. */
export function validateStateless(
  transaction: PoolTransaction,
  size: number,
  head: PoolHead,
  limits: PoolLimits,
): void {
  for (const check of checks) {
    const refusal = check(transaction, size, head, limits);
    if (refusal) throw new PoolError(...refusal);
  }
}

/** The list is indexed by the transaction's type, 0 to 4. */
const isKnownType = (type: number, rules: ForkRules): boolean =>
  [true, rules.isBerlin, rules.isLondon, rules.isCancun, rules.isPrague][type] ?? false;
