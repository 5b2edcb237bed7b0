/** The JSON-RPC methods that find and send transactions. */
import type { ChainReader } from "../../backend.ts";
import { toHex } from "../../bytes/hex.ts";
import { requireProvenBlobs } from "../../transaction/blobs.ts";
import { decodeTransaction } from "../../transaction/codec.ts";
import type { Transaction } from "../../transaction/transaction.ts";
import type { Address, Bytes, Hash } from "../../types.ts";
import { latest, requireHeader } from "../block-id.ts";
import type { Context } from "../context.ts";
import { codes, failed, RpcError } from "../errors.ts";
import { findMined, findTransaction } from "../find-transaction.ts";
import type { Json } from "../format/header.ts";
import { formatReceipt } from "../format/receipt.ts";
import { formatTransaction } from "../format/transaction.ts";
import { bytes, hash, optional, uint64OrNumber } from "../parameters.ts";
import { receiptContext, requireRoomFor } from "../receipts.ts";
import { requireFeeWithinCap } from "../transaction-fee.ts";
import { type Methods, method } from "./method.ts";
import { contentOf } from "./pool.ts";

function receiptOf(context: Context, txHash: Hash) {
  const found = findMined(context.chain, txHash);
  if (!found) return null;
  const receipt = found.value.receipt(found.index);
  if (!receipt) throw failed("receipts of this block are not available");
  requireRoomFor([receipt], context.limits);
  return formatReceipt(receiptContext(context.chain, found.value, found.block), receipt, found.index);
}

/** Validates and submits a transaction. The slow checks run here, to keep them off the chain's thread. */
function send({ backend, chain, limits }: Context, raw: Bytes): Promise<Hash> {
  const transaction = decodeTransaction(raw);
  requireFeeWithinCap(transaction, limits.txFeeCap);
  if (!limits.allowUnprotectedTxs && transaction.chainId === undefined)
    throw failed("only replay-protected (EIP-155) transactions allowed over RPC");
  const sender = senderOf(transaction);
  const { sidecar } = transaction;
  // If there are too many blobs, the pool refuses the transaction anyway.
  if (sidecar && sidecar.blobs.length <= maxBlobsOf(chain)) requireProvenBlobs(sidecar);
  return backend.pool.add(raw, sender);
}

const maxBlobsOf = (chain: ChainReader): number =>
  chain.forks.rulesOf(requireHeader(chain, latest).value).blobs?.max ?? 0;

function senderOf(transaction: Transaction): Address {
  try {
    return transaction.sender;
  } catch (error) {
    throw failed(`invalid sender: ${(error as Error).message}`);
  }
}

/** Time limits of `eth_sendRawTransactionSync` in milliseconds, as in geth. */
const DEFAULT_WAIT_MS = 20_000n;
const MAX_WAIT_MS = 60_000n;

/** Sends a transaction and returns its receipt (EIP-7966). */
async function sendAndWait(context: Context, raw: Bytes, timeoutMs = 0n): Promise<Json> {
  const waitMs = Number(timeoutMs === 0n ? DEFAULT_WAIT_MS : timeoutMs < MAX_WAIT_MS ? timeoutMs : MAX_WAIT_MS);
  const hash = await send(context, raw);
  return new Promise((resolve, reject) => {
    const end = () => {
      clearTimeout(timer);
      unsubscribe();
    };
    const check = () => {
      try {
        const receipt = receiptOf(context, hash);
        if (!receipt) return;
        resolve(receipt);
      } catch (error) {
        reject(error);
      }
      end();
    };
    const timer = setTimeout(() => {
      end();
      const message = `The transaction was added to the transaction pool but wasn't processed in ${waitMs / 1000}s`;
      reject(new RpcError(codes.notMinedYet, message, toHex(hash)));
    }, waitMs);
    const unsubscribe = context.backend.subscribe((event) => {
      if (event.type === "head") check();
    });
    check();
  });
}

export const transactionMethods: Methods = {
  eth_getTransactionByHash: method([hash], async (context, txHash) => {
    const found = await findTransaction(context.chain, context.backend.pool, txHash);
    if (!found) return null;
    if (!("block" in found)) return formatTransaction(found.transaction);
    return formatTransaction(found.transaction, { header: found.value.header, hash: found.block, index: found.index });
  }),
  eth_getRawTransactionByHash: method([hash], async (context, txHash) => {
    const found = await findTransaction(context.chain, context.backend.pool, txHash);
    return found ? toHex(found.transaction.encoded) : "0x";
  }),
  eth_getTransactionReceipt: method([hash], receiptOf),
  /** Cosmos chains with an EVM have this method. */
  eth_getTransactionLogs: method([hash], (context, txHash) => receiptOf(context, txHash)?.logs ?? null),
  eth_sendRawTransaction: method([bytes], async (context, raw) => toHex(await send(context, raw))),
  eth_sendRawTransactionSync: method([bytes, optional(uint64OrNumber)], sendAndWait),
  /** Mezod has this method. It returns the pending transactions of all accounts. */
  eth_getPendingTransactions: method([], async (context) =>
    (await contentOf(context)).pending.map((transaction) => formatTransaction(transaction)),
  ),
  eth_pendingTransactions: method([], async (context) => {
    const own = new Set((await context.backend.signer?.accounts())?.map(toHex));
    if (own.size === 0) return [];
    const { pending } = await contentOf(context);
    return pending.filter(({ sender }) => own.has(toHex(sender))).map((transaction) => formatTransaction(transaction));
  }),
};
