import { type Block, decodeBlock, encodeBlock } from "../block/block.ts";
import { encodeHeader, hashHeader } from "../block/header.ts";
import { decodeReceipt, packReceipts, type Receipt } from "../block/receipt.ts";
import { concat } from "../bytes/bytes.ts";
import { asRlpBytes, asRlpList, decodeRlp } from "../rlp/decode.ts";
import { decodeTransaction } from "../transaction/codec.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { Address, Bytes } from "../types.ts";
import type { StoredBlock } from "./store.ts";

/** A block with the receipts of its transactions. */
export interface ExecutedBlock {
  readonly block: Block;
  readonly receipts: readonly Receipt[];
  /** The receipts as they are stored, if they were encoded already. */
  readonly packedReceipts?: Bytes | undefined;
}

/** Encodes a block as the store keeps it and as threads exchange it. */
export const packBlock = ({ block, receipts, packedReceipts }: ExecutedBlock): StoredBlock => ({
  hash: hashHeader(block.header),
  header: encodeHeader(block.header),
  block: encodeBlock(block),
  senders: concat(...block.transactions.map(({ sender }) => sender)),
  receipts: packedReceipts ?? packReceipts(receipts),
});

export const unpackBlock = ({ block, senders }: Pick<StoredBlock, "block" | "senders">): Block =>
  decodeBlock(block, splitSenders(senders));

export const splitSenders = (senders: Bytes): readonly Address[] =>
  Array.from({ length: senders.length / 20 }, (_, index) => senders.slice(index * 20, index * 20 + 20));

export const unpackReceipts = (packed: Bytes): readonly Receipt[] =>
  asRlpList(decodeRlp(packed)).map((item) => decodeReceipt(asRlpBytes(item)));

/** A transaction on its way to another thread. Structured cloning drops getters, so the sender is passed explicitly. */
export interface PackedTransaction {
  readonly encoded: Bytes;
  readonly sender: Address;
}

export const packTransaction = ({ encoded, sender }: Transaction): PackedTransaction => ({ encoded, sender });
export const unpackTransaction = ({ encoded, sender }: PackedTransaction): Transaction =>
  decodeTransaction(encoded, sender);

/**
 * Packs many transactions into one buffer, because sending thousands of small messages takes many times as long. Each
 * consists of the sender, the length and the encoded transaction.
 */
export const packTransactions = (transactions: readonly Transaction[]): Bytes =>
  Buffer.concat(
    transactions.flatMap(({ sender, encoded }) => {
      const length = new Uint8Array(4);
      new DataView(length.buffer).setUint32(0, encoded.length);
      return [sender, length, encoded];
    }),
  );

export function unpackTransactions(packed: Bytes): readonly Transaction[] {
  const view = new DataView(packed.buffer, packed.byteOffset, packed.length);
  const transactions: Transaction[] = [];
  for (let at = 0; at < packed.length;) {
    const end = at + 24 + view.getUint32(at + 20);
    transactions.push(decodeTransaction(packed.slice(at + 24, end), packed.slice(at, at + 20)));
    at = end;
  }
  return transactions;
}
