/** Formats the results of transactions, with the same events as mezod. */
import { type Block, type Log, type Receipt, type Transaction, toChecksumAddress, toHex } from "@coracle/evm";
import { base64, sha256Hex } from "./encodings.ts";

export interface ExecutedBlock {
  readonly hash: Uint8Array;
  readonly block: Block;
  readonly receipts: readonly Receipt[];
}

export interface Event {
  readonly type: string;
  readonly attributes: readonly { readonly key: string; readonly value: string; readonly index: true }[];
}

const eventOf = (type: string, values: Readonly<Record<string, string>>): Event => ({
  type,
  attributes: Object.entries(values).map(([key, value]) => ({ key, value, index: true })),
});

/** CometBFT's hash of a transaction is the SHA-256 of its bytes. */
export const hashOf = ({ encoded }: Pick<Transaction, "encoded">): string => sha256Hex(encoded);

export function eventsOf({ hash, block, receipts }: ExecutedBlock, index: number): readonly Event[] {
  const transaction = block.transactions[index] as Transaction;
  const receipt = receipts[index] as Receipt;
  const firstLog = receipts.slice(0, index).reduce((count, { logs }) => count + logs.length, 0);
  const position = {
    blockNumber: Number(block.header.number),
    transactionHash: toHex(transaction.hash),
    transactionIndex: index,
    blockHash: toHex(hash),
  };
  const logs = receipt.logs.map((log, i) => ({
    key: "txLog",
    value: JSON.stringify({ ...logJson(log), ...position, logIndex: firstLog + i }),
    index: true as const,
  }));
  return [
    eventOf("ethereum_tx", {
      amount: String(transaction.value),
      ethereumTxHash: toHex(transaction.hash),
      txIndex: String(index),
      txGasUsed: String(gasUsed(receipts, index)),
      txHash: hashOf(transaction),
      ...(transaction.to && { recipient: toChecksumAddress(transaction.to) }),
      ...(receipt.status === 0 && { ethereumTxFailed: "status 0" }),
    }),
    ...(logs.length > 0 ? [{ type: "tx_log", attributes: logs }] : []),
    eventOf("message", {
      module: "evm",
      sender: toChecksumAddress(transaction.sender),
      txType: String(transaction.type),
    }),
  ];
}

const logJson = ({ address, topics, data }: Log) => ({
  address: toChecksumAddress(address),
  topics: topics.map(toHex),
  data: base64(data),
});

const gasUsed = (receipts: readonly Receipt[], index: number): bigint =>
  (receipts[index]?.cumulativeGasUsed ?? 0n) - (receipts[index - 1]?.cumulativeGasUsed ?? 0n);

/**
 * The code is 0 for every transaction in a block, as in mezod. The event attribute `ethereumTxFailed` tells whether the
 * EVM reverted it.
 */
export const resultJson = (executed: ExecutedBlock, index: number) => ({
  code: 0,
  data: null,
  log: "",
  info: "",
  gas_wanted: String(executed.block.transactions[index]?.gasLimit ?? 0),
  gas_used: String(gasUsed(executed.receipts, index)),
  events: eventsOf(executed, index),
  codespace: "",
});

export function transactionJson(executed: ExecutedBlock, index: number) {
  const transaction = executed.block.transactions[index] as Transaction;
  return {
    hash: hashOf(transaction),
    height: String(executed.block.header.number),
    index,
    tx_result: resultJson(executed, index),
    tx: base64(transaction.encoded),
  };
}

export const blockEvents = ({ block }: ExecutedBlock): readonly Event[] => [
  eventOf("fee_market", { base_fee: String(block.header.baseFeePerGas ?? 0) }),
];
