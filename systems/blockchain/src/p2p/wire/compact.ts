/**
 * Encodes the messages for compact blocks (BIP 152). The position of a transaction is encoded as the distance from the
 * previous one.
 */
import { readHeader, writeHeader } from "../../primitives/block.ts";
import type { ByteReader, ByteWriter } from "../../primitives/bytes.ts";
import { readTransaction, type Transaction, writeTransaction } from "../../primitives/transaction.ts";
import { P2pError } from "../errors.ts";
import { LIMITS } from "../limits.ts";
import type { Codec } from "./codec.ts";
import type { Bodies, CompactBlockBody } from "./types.ts";

const COUNT_BYTES = 9;
const SHORT_ID_BYTES = 6;
const MIN_TRANSACTION_BYTES = 10;
const MAX_INDEX = 0xffff;

/** Returns a function that reads the next position. Each is higher than the one before. */
function indexReader(reader: ByteReader): () => number {
  let next = 0;
  return () => {
    const index = next + reader.compactSize();
    if (index > MAX_INDEX) throw new P2pError("malformed", "a place beyond the end of any block");
    next = index + 1;
    return index;
  };
}

function indexWriter(writer: ByteWriter): (index: number) => void {
  let next = 0;
  return (index) => {
    writer.compactSize(index - next);
    next = index + 1;
  };
}

/** Reads a list whose elements take at least `elementBytes` each. */
function readList<T>(reader: ByteReader, elementBytes: number, read: () => T): T[] {
  const count = reader.count(elementBytes);
  if (count > MAX_INDEX) throw new P2pError("misbehaving", `${count} transactions, ${MAX_INDEX} are the most`);
  return Array.from({ length: count }, read);
}

export const cmpctblock: Codec<CompactBlockBody> = {
  maxBytes: LIMITS.payloadBytes,
  read(reader) {
    const header = readHeader(reader);
    const nonce = reader.u64();
    const shortIds = readList(reader, SHORT_ID_BYTES, () => reader.u32() + reader.u16() * 0x100000000);
    const index = indexReader(reader);
    const prefilled = readList(reader, 1 + MIN_TRANSACTION_BYTES, () => ({
      index: index(),
      transaction: readTransaction(reader),
    }));
    // Copy the hashes. As views they would keep the whole message in memory as long as the header exists.
    const own = { ...header, previous: Buffer.from(header.previous), merkleRoot: Buffer.from(header.merkleRoot) };
    return { header: own, nonce, shortIds, prefilled };
  },
  write(writer, { header, nonce, shortIds, prefilled }) {
    writeHeader(writer, header);
    writer.u64(nonce);
    writer.list(shortIds, (id) => writer.u32(id % 0x100000000).u16(Math.floor(id / 0x100000000)));
    const position = indexWriter(writer);
    writer.list(prefilled, ({ index, transaction }) => {
      position(index);
      writeTransaction(writer, transaction);
    });
  },
};

export const getblocktxn: Codec<Bodies["getblocktxn"]> = {
  maxBytes: 32 + COUNT_BYTES + 3 * (MAX_INDEX + 1),
  read: (reader) => ({ hash: reader.hash(), indexes: readList(reader, 1, indexReader(reader)) }),
  write: (writer, { hash, indexes }) => void writer.bytes(hash).list(indexes, indexWriter(writer)),
};

export const blocktxn: Codec<Bodies["blocktxn"]> = {
  maxBytes: LIMITS.payloadBytes,
  read: (reader) => ({
    hash: reader.hash(),
    transactions: readList(reader, MIN_TRANSACTION_BYTES, (): Transaction => readTransaction(reader)),
  }),
  write: (writer, { hash, transactions }) =>
    void writer.bytes(hash).list(transactions, (transaction) => writeTransaction(writer, transaction)),
};
