/**
 * Random access to a block's transactions and receipts. A wallet asks for one of thousands, and decoding them all costs
 * about as much as executing them did, mostly in garbage collection.
 */
import { asRlpList, decodeRlp, integerInList, itemOffsets, payloadOffset } from "../rlp/decode.ts";
import { type FeeCaps, readFeeCaps } from "../transaction/formats.ts";
import { StoredTransaction } from "../transaction/stored.ts";
import type { Transaction, TransactionType } from "../transaction/transaction.ts";
import type { Bytes } from "../types.ts";
import type { Block } from "./block.ts";
import { type Header, readHeader } from "./header.ts";
import { decodeReceipt, type Receipt } from "./receipt.ts";

/** A block whose transactions and receipts are read one at a time, by their index. */
export interface BasicIndexedBlock {
  readonly header: Header;
  transaction(index: number): Transaction | undefined;
  receipt(index: number): Receipt | undefined;
  /** The gas that the earlier transactions have used. Their receipts must exist. */
  gasBefore(index: number): bigint;
  /** The number of the earlier transactions' logs. The receipt must exist. */
  logsBefore(index: number): number;
}

export interface IndexedBlock extends BasicIndexedBlock {
  readonly transactionCount: number;
  readonly ommers: readonly Header[];
  /** The transaction must exist. */
  feeCaps(index: number): FeeCaps;
  /** The receipt must exist. */
  logsBloom(index: number): Bytes;
}

/** Another program's chain need only have the basic methods. Its blocks are then decoded whole. */
export const ifFullyIndexed = (block: BasicIndexedBlock | undefined): IndexedBlock | undefined =>
  block instanceof EncodedBlock ? block : undefined;

export function indexDecoded({ header, transactions, ommers }: Block, receipts: readonly Receipt[]): IndexedBlock {
  return {
    header,
    ommers,
    transactionCount: transactions.length,
    logsBloom: (index) => receipts[index]!.logsBloom,
    transaction: (index) => transactions[index],
    feeCaps: (index) => transactions[index]!,
    receipt: (index) => receipts[index],
    gasBefore: (index) => receipts[index - 1]?.cumulativeGasUsed ?? 0n,
    logsBefore: prefixSums((index) => receipts[index]!.logs.length),
  };
}

/** The positions of fields in a receipt's list. */
const [GAS_FIELD, BLOOM_FIELD, LOGS_FIELD] = [1, 2, 3];

/** Keeps a block as the store has it, and trusts it. */
export class EncodedBlock implements IndexedBlock {
  readonly header: Header;
  readonly ommers: readonly Header[];
  readonly sizeBytes: number;
  readonly #block: Bytes;
  readonly #senders: Bytes;
  readonly #receipts: Bytes;
  readonly #transactionOffsets: readonly number[];
  readonly #receiptOffsets: readonly number[];

  constructor(block: Bytes, senders: Bytes, receipts: Bytes) {
    const [headerAt, transactionsAt, ommersAt, ommersEnd] = itemOffsets(block, 0);
    this.header = readHeader(decodeRlp(block.subarray(headerAt, transactionsAt)));
    this.ommers = asRlpList(decodeRlp(block.subarray(ommersAt, ommersEnd))).map(readHeader);
    this.sizeBytes = block.length + senders.length + receipts.length;
    this.#block = block;
    this.#senders = senders;
    this.#receipts = receipts;
    this.#transactionOffsets = itemOffsets(block, transactionsAt!);
    this.#receiptOffsets = itemOffsets(receipts, 0);
  }

  get transactionCount(): number {
    return this.#transactionOffsets.length - 1;
  }

  logsBloom(index: number): Bytes {
    return itemAt(this.#receipts, this.#receiptFields(index), BLOOM_FIELD)!;
  }

  transaction(index: number): Transaction | undefined {
    const encoded = itemAt(this.#block, this.#transactionOffsets, index);
    return encoded && new StoredTransaction(encoded, this.#senders.subarray(index * 20, index * 20 + 20));
  }

  feeCaps(index: number): FeeCaps {
    const at = this.#transactionOffsets[index]!;
    if (isListAt(this.#block, at)) return readFeeCaps(0, this.#block, at);
    const typeAt = payloadOffset(this.#block, at);
    return readFeeCaps(this.#block[typeAt] as TransactionType, this.#block, typeAt + 1);
  }

  receipt(index: number): Receipt | undefined {
    const encoded = itemAt(this.#receipts, this.#receiptOffsets, index);
    return encoded && decodeReceipt(encoded);
  }

  gasBefore(index: number): bigint {
    return index === 0 ? 0n : integerInList(this.#receipts, this.#receiptListAt(index - 1), GAS_FIELD);
  }

  readonly logsBefore = prefixSums(
    (index) => itemOffsets(this.#receipts, this.#receiptFields(index)[LOGS_FIELD]!).length - 1,
  );

  #receiptFields(index: number): readonly number[] {
    return itemOffsets(this.#receipts, this.#receiptListAt(index));
  }

  #receiptListAt(index: number): number {
    const start = payloadOffset(this.#receipts, this.#receiptOffsets[index]!);
    // All but legacy receipts begin with their type.
    return isListAt(this.#receipts, start) ? start : start + 1;
  }
}

const isListAt = (bytes: Bytes, at: number): boolean => bytes[at]! >= 0xc0;

/** Returns a string's content, or a whole list, which is how a block holds a legacy transaction. */
function itemAt(bytes: Bytes, offsets: readonly number[], index: number): Bytes | undefined {
  const [start, end] = [offsets[index], offsets[index + 1]];
  if (start === undefined || end === undefined) return undefined;
  return bytes.subarray(isListAt(bytes, start) ? start : payloadOffset(bytes, start), end);
}

/** Returns a function that sums the counts before an index. It asks for each count at most once. */
function prefixSums(countAt: (index: number) => number): (index: number) => number {
  const sums = [0];
  return (index) => {
    for (let last = sums.length - 1; last < index; last++) sums.push(sums[last]! + countAt(last));
    return sums[index]!;
  };
}
