import type { Core } from "../core/core.ts";
import { GAS_PER_BLOB } from "../forks/rules.ts";
import type { BlockContext, Executable, ForkRules, TransactionResult } from "../types.ts";
import { authorize } from "./authorizations.ts";
import { floorGas, intrinsicGas } from "./intrinsic.ts";

/**
 * Executes a transaction that was already validated: fees, authorizations, the message itself, refunds, and the payment
 * to the block's producer.
 */
export function transact(
  core: Core,
  transaction: Executable,
  block: BlockContext,
  rules: ForkRules,
): TransactionResult {
  const { sender, to, value, data, gasLimit, accessList = [], blobVersionedHashes = [] } = transaction;
  const price = priceOf(transaction, block);
  // A simulated transaction may offer less than the base fee. The producer then gets nothing.
  const tip = price > block.baseFee ? price - block.baseFee : 0n;
  const blobs = BigInt(blobVersionedHashes.length) * GAS_PER_BLOB * block.blobBaseFee;
  core.startTransaction(transaction, { price, blobs });
  for (const { address, storageKeys } of accessList) core.warm(address, storageKeys);
  if (transaction.authorizationList) authorize(core, transaction.authorizationList, block.chainId);

  const gas = gasLimit - intrinsicGas(transaction, rules);
  const { gasLeft, error, output } = core.execute({ from: sender, to, value, data, gas }, blobVersionedHashes);
  const createdAddress = to || error ? undefined : core.createdAddress();

  const spent = gasLimit - gasLeft;
  const max = spent / (rules.isLondon ? 5n : 2n); // The cap on refunds (EIP-3529).
  const refund = core.exports.refunded();
  const gasRefunded = refund < max ? refund : max;
  const floor = floorGas(data, rules);
  const gasUsed = spent - gasRefunded < floor ? floor : spent - gasRefunded;
  core.payGas(gasUsed, gasLimit - gasUsed, tip);
  core.exports.endTransaction();
  return {
    status: error ? 0 : 1,
    gasUsed,
    gasRefunded,
    logs: core.logs(),
    output,
    ...(error && { error }),
    ...(createdAddress && { createdAddress }),
  };
}

export function addBalance(core: Core, address: Uint8Array, amount: bigint): void {
  core.setBalance(address, (core.account(address)?.balance ?? 0n) + amount);
}

/** The sender's price per gas. The base fee (0 before London) is burnt, and the block's producer gets the rest. */
function priceOf({ maxFeePerGas, maxPriorityFeePerGas }: Executable, { baseFee }: BlockContext): bigint {
  const price = baseFee + maxPriorityFeePerGas;
  return price < maxFeePerGas ? price : maxFeePerGas;
}
