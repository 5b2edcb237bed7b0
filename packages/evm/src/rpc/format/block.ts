/** Formats blocks for JSON-RPC. */
import type { Block } from "../../backend.ts";
import { encodeBlock } from "../../block/block.ts";
import { hashHeader } from "../../block/header.ts";
import { toHex, toQuantity } from "../../bytes/hex.ts";
import type { Hash } from "../../types.ts";
import { formatHeader, type Json } from "./header.ts";
import { formatTransaction } from "./transaction.ts";

/** `isFull`: include all fields of the transactions, not only their hashes. */
export function formatBlock(block: Block, hash: Hash, isFull: boolean): Json {
  const { header, transactions, ommers, withdrawals } = block;
  return {
    ...formatHeader(header, hash),
    size: toQuantity(encodeBlock(block).length),
    transactions: transactions.map((transaction, index) =>
      isFull ? formatTransaction(transaction, { header, hash, index }) : toHex(transaction.hash),
    ),
    uncles: ommers.map((ommer) => toHex(hashHeader(ommer))),
    ...(withdrawals && { withdrawals: withdrawals.map(formatWithdrawal) }),
  };
}

const formatWithdrawal = (withdrawal: NonNullable<Block["withdrawals"]>[number]): Json => ({
  index: toQuantity(withdrawal.index),
  validatorIndex: toQuantity(withdrawal.validatorIndex),
  address: toHex(withdrawal.address),
  amount: toQuantity(withdrawal.amount),
});

/** The pending block has no hash, nonce or miner yet. */
export const formatPending = (json: Json): Json => ({ ...json, hash: null, nonce: null, miner: null });
