/** What the JSON-RPC methods that return receipts share. */
import type { ChainReader, Receipt } from "../backend.ts";
import { blobBaseFee } from "../block/fees.ts";
import type { IndexedBlock } from "../block/indexed.ts";
import type { Hash } from "../types.ts";
import { logBytes, ResponseBudget } from "./budget.ts";
import type { ReceiptContext } from "./format/receipt.ts";
import type { RpcLimits } from "./limits.ts";

/** The approximate JSON size of a receipt without its logs. */
const RECEIPT_BYTES = 1_000;

/** Throws `OverLimitError` if these receipts don't fit into an answer. */
export function requireRoomFor(receipts: readonly Receipt[], limits: Pick<RpcLimits, "maxAnswerBytes">): void {
  const budget = new ResponseBudget(limits, "ask for some of the logs with eth_getLogs");
  for (const { logs } of receipts) budget.spend(logs.reduce((sum, log) => sum + logBytes(log), RECEIPT_BYTES));
}

export const receiptContext = (chain: ChainReader, block: IndexedBlock, hash: Hash): ReceiptContext => ({
  block,
  hash,
  blobBaseFee: blobBaseFee(block.header.excessBlobGas ?? 0n, chain.forks.rulesOf(block.header).blobs),
});
