/** Formats receipts and logs for JSON-RPC. */
import type { Header, Receipt } from "../../backend.ts";
import type { IndexedBlock } from "../../block/indexed.ts";
import { toHex, toQuantity } from "../../bytes/hex.ts";
import { createdAddress } from "../../crypto/address.ts";
import { GAS_PER_BLOB } from "../../forks/rules.ts";
import type { Hash, Log } from "../../types.ts";
import type { Json } from "./header.ts";
import { effectiveGasPrice } from "./transaction.ts";

export interface ReceiptContext {
  readonly block: IndexedBlock;
  readonly hash: Hash;
  /** The price per unit of blob gas in this block, in wei. */
  readonly blobBaseFee: bigint;
}

/** Formats the receipt of the transaction at `index`. Several fields depend on the block and on earlier receipts. */
export function formatReceipt(position: ReceiptContext, receipt: Receipt, index: number): Json {
  const { block, hash } = position;
  const { header } = block;
  const transaction = block.transaction(index)!;
  const logContext = { header, hash, transactionHash: transaction.hash, transactionIndex: index };
  return {
    blockHash: toHex(hash),
    blockNumber: toQuantity(header.number),
    contractAddress: transaction.to ? null : toHex(createdAddress(transaction.sender, transaction.nonce)),
    cumulativeGasUsed: toQuantity(receipt.cumulativeGasUsed),
    effectiveGasPrice: toQuantity(effectiveGasPrice(transaction, header.baseFeePerGas)),
    from: toHex(transaction.sender),
    gasUsed: toQuantity(receipt.cumulativeGasUsed - block.gasBefore(index)),
    ...(transaction.type === 3 && {
      blobGasPrice: toQuantity(position.blobBaseFee),
      blobGasUsed: toQuantity(GAS_PER_BLOB * BigInt(transaction.blobVersionedHashes?.length ?? 0)),
    }),
    logs: receipt.logs.map((log, i) => formatLog(log, { ...logContext, logIndex: block.logsBefore(index) + i })),
    logsBloom: toHex(receipt.logsBloom),
    ...(receipt.stateRoot ? { root: toHex(receipt.stateRoot) } : { status: toQuantity(receipt.status ?? 0) }),
    to: transaction.to ? toHex(transaction.to) : null,
    transactionHash: toHex(transaction.hash),
    transactionIndex: toQuantity(index),
    type: toQuantity(transaction.type),
  };
}

export interface LogContext {
  readonly header: Pick<Header, "number" | "timestamp">;
  readonly hash: Hash;
  readonly transactionHash: Hash;
  readonly transactionIndex: number;
  /** The index within the whole block. */
  readonly logIndex: number;
}

/** `isRemoved`: the block is no longer on the chain. */
export const formatLog = ({ address, topics, data }: Log, position: LogContext, isRemoved = false): Json => ({
  address: toHex(address),
  topics: topics.map(toHex),
  data: toHex(data),
  blockNumber: toQuantity(position.header.number),
  transactionHash: toHex(position.transactionHash),
  transactionIndex: toQuantity(position.transactionIndex),
  blockHash: toHex(position.hash),
  blockTimestamp: toQuantity(position.header.timestamp),
  logIndex: toQuantity(position.logIndex),
  removed: isRemoved,
});
