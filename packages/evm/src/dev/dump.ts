/** Writes a chain as the JSON of anvil's `--dump-state`: accounts, blocks and receipts. `load.ts` reads it. */
import type { Block } from "../block/block.ts";
import { blobBaseFee } from "../block/fees.ts";
import { hashHeader } from "../block/header.ts";
import type { Receipt } from "../block/receipt.ts";
import { toHex, toQuantity } from "../bytes/hex.ts";
import { padStart } from "../bytes/integers.ts";
import type { Chain } from "../chain/chain.ts";
import { createdAddress } from "../crypto/address.ts";
import { codes, RpcError } from "../rpc/errors.ts";
import { formatHeader } from "../rpc/format/header.ts";
import { formatTransaction } from "../rpc/format/transaction.ts";
import type { Transaction } from "../transaction/transaction.ts";

/**
 * The maximum size of a dump, which is read and written as one string.
 * @limit mezo and mojave: the JSON that `anvil_dumpState` or `--dump-state` writes on a development chain | the dump
 * omits the oldest blocks
 */
export const MAX_DUMP_BYTES = 256 << 20;
/** Room for all that is not an account, a block or a receipt. */
const FRAME_BYTES = 1_024;

/** Returns a dump with all accounts and as many of the newest blocks as fit. Throws if no block fits. */
export function dumpOf(chain: Chain, maxBytes = MAX_DUMP_BYTES): string {
  const accounts = accountsText(chain, maxBytes);
  const [blocks, receipts]: [string[], string[]] = [[], []];
  let bytesLeft = maxBytes - FRAME_BYTES - accounts.length;
  for (let block = chain.reader.block(chain.headHash); block; block = chain.reader.block(block.header.parentHash)) {
    const text = JSON.stringify(blockJson(block));
    const blockReceipts = receiptsJson(block, chain.reader.receipts(hashHeader(block.header)) ?? []);
    const receiptsText = JSON.stringify(blockReceipts).slice(1, -1);
    bytesLeft -= text.length + receiptsText.length + 2;
    if (bytesLeft < 0) break;
    blocks.push(text);
    if (blockReceipts.length > 0) receipts.push(receiptsText);
  }
  if (blocks.length === 0) throw tooLarge(maxBytes);
  const head = `"block":${JSON.stringify(environmentOf(chain))},"best_block_number":${chain.head.number}`;
  return `{${head},"accounts":{${accounts}},"blocks":[${blocks.reverse()}],"transactions":[${receipts.reverse()}]}`;
}

const tooLarge = (maxBytes: number): RpcError =>
  new RpcError(codes.responseTooLarge, `the state has more than ${maxBytes} bytes of JSON: keep it with --data-dir`);

/** Builds the JSON by hand, because `JSON.stringify` can't write a 64-bit nonce as a number. */
function accountsText(chain: Chain, maxBytes: number): string {
  let bytes = 0;
  const counted = (text: string): string => {
    bytes += text.length + 1;
    if (bytes > maxBytes) throw tooLarge(maxBytes);
    return text;
  };
  return Array.from(chain.accounts(), ({ address, nonce, balance, code, storage }) => {
    const fields = counted(`"nonce":${nonce},"balance":"${toQuantity(balance)}","code":"${toHex(code)}"`);
    const slots = Array.from(storage, ([key, value]) => counted(`"${toHex(key)}":"${toHex(padStart(value, 32))}"`));
    return `"${toHex(address)}":{${fields},"storage":{${slots}}}`;
  }).join();
}

function environmentOf({ head, forks }: Chain) {
  const { excessBlobGas = 0n } = head;
  return {
    number: toQuantity(head.number),
    beneficiary: toHex(head.coinbase),
    timestamp: toQuantity(head.timestamp),
    gas_limit: Number(head.gasLimit),
    basefee: Number(head.baseFeePerGas ?? 0n),
    difficulty: toQuantity(head.difficulty),
    prevrandao: toHex(head.mixHash),
    blob_excess_gas_and_price: {
      excess_blob_gas: Number(excessBlobGas),
      blob_gasprice: Number(blobBaseFee(excessBlobGas, forks.rulesOf(head).blobs) || 1n),
    },
    slot_num: 0,
  };
}

const blockJson = ({ header, transactions, withdrawals }: Block) => ({
  header: { ...formatHeader(header, hashHeader(header)), hash: undefined },
  transactions: transactions.map((transaction) => ({
    transaction: transactionJson(transaction),
    impersonated_sender: null,
  })),
  ommers: [],
  // A development chain has no beacon chain.
  withdrawals: withdrawals ? [] : null,
});

function transactionJson(transaction: Transaction) {
  const { blockHash, blockNumber, blockTimestamp, transactionIndex, from, ...signed } = formatTransaction(transaction);
  return signed;
}

const receiptsJson = ({ header, transactions }: Block, receipts: readonly Receipt[]) =>
  receipts.map(({ type, status = 0, cumulativeGasUsed, logs, logsBloom }, index) => {
    const { hash, sender, to, nonce } = transactions[index] as Transaction;
    return {
      info: {
        transaction_hash: toHex(hash),
        transaction_index: index,
        from: toHex(sender),
        to: to ? toHex(to) : null,
        contract_address: to ? null : toHex(createdAddress(sender, nonce)),
        traces: [],
        exit: status === 1 ? "Stop" : "Revert",
        out: null,
        nonce: Number(nonce),
        gas_used: Number(cumulativeGasUsed - (receipts[index - 1]?.cumulativeGasUsed ?? 0n)),
      },
      receipt: {
        type: toQuantity(type),
        status: toQuantity(status),
        cumulativeGasUsed: toQuantity(cumulativeGasUsed),
        logs: logs.map((log) => ({
          address: toHex(log.address),
          topics: log.topics.map(toHex),
          data: toHex(log.data),
        })),
        logsBloom: toHex(logsBloom),
      },
      block_hash: toHex(hashHeader(header)),
      block_number: Number(header.number),
    };
  });
