/** The JSON-RPC methods that read blocks, and transactions by their position in a block. */
import type { Block, Header } from "../../backend.ts";
import { hashHeader } from "../../block/header.ts";
import { type IndexedBlock, indexDecoded } from "../../block/indexed.ts";
import { toHex, toQuantity } from "../../bytes/hex.ts";
import {
  type BlockId,
  blockId,
  blockNumber,
  findBody,
  findHeader,
  findWholeBlock,
  isPending,
  type Located,
} from "../block-id.ts";
import type { Context } from "../context.ts";
import { failed } from "../errors.ts";
import { indexedBlockOf } from "../find-transaction.ts";
import { formatBlock, formatPending } from "../format/block.ts";
import { formatHeader } from "../format/header.ts";
import { formatReceipt } from "../format/receipt.ts";
import { formatTransaction } from "../format/transaction.ts";
import { boolean, hash, optional, type Parameter, uint64 } from "../parameters.ts";
import { receiptContext, requireRoomFor } from "../receipts.ts";
import { type Methods, method } from "./method.ts";

/** Accepts only a hash, like geth's methods of these names. */
const byHash: Parameter<BlockId> = { read: (value) => ({ hash: hash.read(value), requireCanonical: false }) };

/** Returns the block with this id, which may be `pending`. */
async function blockOf({ chain, backend }: Context, id: BlockId): Promise<Located<Block> | undefined> {
  if (!isPending(id)) return findWholeBlock(chain, id);
  const { block } = await backend.pool.pendingBlock();
  return { hash: hashHeader(block.header), value: block };
}

/** Like `blockOf`, but decodes no transaction until it is asked for. */
async function lazyBlockOf({ chain, backend }: Context, id: BlockId): Promise<Located<IndexedBlock> | undefined> {
  if (!isPending(id)) return findBody(chain, id, (found) => indexedBlockOf(chain, found));
  const { block, receipts } = await backend.pool.pendingBlock();
  return { hash: hashHeader(block.header), value: indexDecoded(block, receipts) };
}

/** Makes a handler that formats the requested block, or returns null if there is no such block. */
const blockHandler =
  <T>(format: (found: Located<IndexedBlock>, context: Context) => T) =>
  async (context: Context, id: BlockId): Promise<T | null> => {
    const found = await lazyBlockOf(context, id);
    return found ? format(found, context) : null;
  };

const getBlock = async (context: Context, id: BlockId, isFull = false) => {
  const found = await blockOf(context, id);
  if (!found) return null;
  const json = formatBlock(found.value, found.hash, isFull);
  return isPending(id) ? formatPending(json) : json;
};
const getHeader = async (context: Context, id: BlockId) => {
  if (isPending(id))
    return formatPending(formatHeader((await context.backend.pool.pendingBlock()).block.header, new Uint8Array(32)));
  const found: Located<Header> | undefined = findHeader(context.chain, id);
  return found ? formatHeader(found.value, found.hash) : null;
};
const transactionCount = blockHandler(({ value }) => toQuantity(value.transactionCount));
const uncleCount = blockHandler(({ value }) => toQuantity(value.ommers.length));

const transactionAt = async (context: Context, id: BlockId, index: bigint) => {
  const found = await lazyBlockOf(context, id);
  const transaction = found?.value.transaction(Number(index));
  if (!found || !transaction) return null;
  const position = { header: found.value.header, hash: found.hash, index: Number(index) };
  return formatTransaction(transaction, isPending(id) ? undefined : position);
};
const rawTransactionAt = async (context: Context, id: BlockId, index: bigint) => {
  const transaction = (await lazyBlockOf(context, id))?.value.transaction(Number(index));
  return transaction ? toHex(transaction.encoded) : "0x";
};
const uncleAt = async (context: Context, id: BlockId, index: bigint) => {
  const ommer = (await lazyBlockOf(context, id))?.value.ommers[Number(index)];
  if (!ommer) return null;
  const { transactions: _, ...json } = formatBlock(
    { header: ommer, transactions: [], ommers: [] },
    hashHeader(ommer),
    false,
  ) as Record<string, unknown>;
  return json;
};

export const blockMethods: Methods = {
  eth_blockNumber: method([], ({ chain }) => toQuantity(chain.header(chain.heads().latest)?.number ?? 0n)),
  eth_getBlockByNumber: method([blockNumber, optional(boolean)], getBlock),
  eth_getBlockByHash: method([byHash, optional(boolean)], getBlock),
  eth_getHeaderByNumber: method([blockNumber], getHeader),
  eth_getHeaderByHash: method([byHash], getHeader),
  eth_getBlockTransactionCountByNumber: method([blockNumber], transactionCount),
  eth_getBlockTransactionCountByHash: method([byHash], transactionCount),
  eth_getUncleCountByBlockNumber: method([blockNumber], uncleCount),
  eth_getUncleCountByBlockHash: method([byHash], uncleCount),
  eth_getUncleByBlockNumberAndIndex: method([blockNumber, uint64], uncleAt),
  eth_getUncleByBlockHashAndIndex: method([byHash, uint64], uncleAt),
  eth_getTransactionByBlockNumberAndIndex: method([blockNumber, uint64], transactionAt),
  eth_getTransactionByBlockHashAndIndex: method([byHash, uint64], transactionAt),
  eth_getRawTransactionByBlockNumberAndIndex: method([blockNumber, uint64], rawTransactionAt),
  eth_getRawTransactionByBlockHashAndIndex: method([byHash, uint64], rawTransactionAt),
  eth_getBlockReceipts: method([blockId], async (context, id) => {
    const found = isPending(id) ? await context.backend.pool.pendingBlock() : undefined;
    if (found) {
      requireRoomFor(found.receipts, context.limits);
      const position = receiptContext(
        context.chain,
        indexDecoded(found.block, found.receipts),
        hashHeader(found.block.header),
      );
      return found.receipts.map((receipt, index) => formatReceipt(position, receipt, index));
    }
    const block = findWholeBlock(context.chain, id);
    if (!block) return null;
    const receipts = context.chain.receipts(block.hash);
    if (!receipts) throw failed("receipts of this block are not available");
    requireRoomFor(receipts, context.limits);
    const position = receiptContext(context.chain, indexDecoded(block.value, receipts), block.hash);
    return receipts.map((receipt, index) => formatReceipt(position, receipt, index));
  }),
};
