/** Formats transactions for JSON-RPC. */
import type { Header } from "../../backend.ts";
import { toHex, toQuantity } from "../../bytes/hex.ts";
import type { SignedAuthorization, Transaction } from "../../transaction/transaction.ts";
import type { Hash } from "../../types.ts";
import type { Json } from "./header.ts";

/** Where the transaction is on the chain. Undefined if it waits in the pool. */
export interface TxPosition {
  readonly header: Header;
  readonly hash: Hash;
  readonly index: number;
}

export function formatTransaction(transaction: Transaction, position?: TxPosition): Json {
  const { type, signature, chainId } = transaction;
  return {
    blockHash: position ? toHex(position.hash) : null,
    blockNumber: position ? toQuantity(position.header.number) : null,
    blockTimestamp: position ? toQuantity(position.header.timestamp) : null,
    from: toHex(transaction.sender),
    gas: toQuantity(transaction.gasLimit),
    gasPrice: toQuantity(effectiveGasPrice(transaction, position?.header.baseFeePerGas)),
    ...(type >= 2 && {
      maxFeePerGas: toQuantity(transaction.maxFeePerGas),
      maxPriorityFeePerGas: toQuantity(transaction.maxPriorityFeePerGas),
    }),
    ...(type === 3 && { maxFeePerBlobGas: toQuantity(transaction.maxFeePerBlobGas ?? 0n) }),
    hash: toHex(transaction.hash),
    input: toHex(transaction.data),
    nonce: toQuantity(transaction.nonce),
    to: transaction.to ? toHex(transaction.to) : null,
    transactionIndex: position ? toQuantity(position.index) : null,
    value: toQuantity(transaction.value),
    type: toQuantity(type),
    ...(type >= 1 && { accessList: formatAccessList(transaction.accessList) }),
    ...(chainId !== undefined && { chainId: toQuantity(chainId) }),
    ...(type === 3 && { blobVersionedHashes: (transaction.blobVersionedHashes ?? []).map(toHex) }),
    ...(type === 4 && { authorizationList: (transaction.authorizationList ?? []).map(formatAuthorization) }),
    v: toQuantity(vOf(transaction)),
    r: toQuantity(signature.r),
    s: toQuantity(signature.s),
    ...(type >= 1 && { yParity: toQuantity(signature.yParity) }),
  };
}

/**
 * Returns the price per unit of gas in wei: the price that was paid if the transaction is in a block, and the maximum
 * if it is in the pool.
 */
export function effectiveGasPrice(
  { maxFeePerGas, maxPriorityFeePerGas }: Pick<Transaction, "maxFeePerGas" | "maxPriorityFeePerGas">,
  baseFee: bigint | undefined,
): bigint {
  if (baseFee === undefined) return maxFeePerGas;
  const price = baseFee + maxPriorityFeePerGas;
  return price < maxFeePerGas ? price : maxFeePerGas;
}

export const formatAccessList = (list: Transaction["accessList"] = []): readonly Json[] =>
  list.map(({ address, storageKeys }) => ({ address: toHex(address), storageKeys: storageKeys.map(toHex) }));

const formatAuthorization = ({ chainId, address, nonce, signature }: SignedAuthorization): Json => ({
  chainId: toQuantity(chainId),
  address: toHex(address),
  nonce: toQuantity(nonce),
  yParity: toQuantity(signature.yParity),
  r: toQuantity(signature.r),
  s: toQuantity(signature.s),
});

/** Legacy transactions encode the chain's id in v (EIP-155). */
function vOf({ type, chainId, signature: { yParity } }: Transaction): bigint {
  const parity = BigInt(yParity);
  if (type !== 0) return parity;
  return chainId === undefined ? 27n + parity : chainId * 2n + 35n + parity;
}
