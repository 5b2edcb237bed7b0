/** Blocks and their headers. Like transactions, they are plain objects that must never be changed. */
import { eachSteps, ITEMS_PER_STEP, runToEnd, type Steps } from "../time-slices.ts";
import { ByteReader, ByteWriter, compactSizeLength } from "./bytes.ts";
import { sha256d } from "./hash.ts";
import {
  baseSize,
  type Transaction,
  totalSize,
  transactionSteps,
  txid,
  writeTransaction,
  wtxid,
} from "./transaction.ts";

export interface BlockHeader {
  /** A signed 32-bit number, as in Bitcoin. */
  readonly version: number;
  /** The hash of the parent. */
  readonly previous: Buffer;
  readonly merkleRoot: Buffer;
  /** In seconds since 1970, as an unsigned 32-bit number. */
  readonly time: number;
  /** The target of the proof of work in its compact form. */
  readonly bits: number;
  readonly nonce: number;
}

export interface Block {
  readonly header: BlockHeader;
  readonly transactions: readonly Transaction[];
}

export const HEADER_SIZE = 80;
/** The size of a transaction without inputs and outputs. None is smaller. */
const MIN_TRANSACTION = 10;

export const readHeader = (reader: ByteReader): BlockHeader => ({
  version: reader.i32(),
  previous: reader.hash(),
  merkleRoot: reader.hash(),
  time: reader.u32(),
  bits: reader.u32(),
  nonce: reader.u32(),
});

export function decodeHeader(bytes: Uint8Array): BlockHeader {
  const reader = new ByteReader(bytes);
  const header = readHeader(reader);
  reader.finish();
  return header;
}

export function writeHeader(writer: ByteWriter, header: BlockHeader): void {
  writer.i32(header.version).bytes(header.previous).bytes(header.merkleRoot);
  writer.u32(header.time).u32(header.bits).u32(header.nonce);
}

export function encodeHeader(header: BlockHeader): Buffer {
  const writer = new ByteWriter(HEADER_SIZE);
  writeHeader(writer, header);
  return writer.take();
}

const hashes = new WeakMap<BlockHeader, Buffer>();

/** The block's hash in internal byte order. Computed once per header object. */
export function blockHash(header: BlockHeader): Buffer {
  let known = hashes.get(header);
  if (known === undefined) {
    known = sha256d(encodeHeader(header));
    hashes.set(header, known);
  }
  return known;
}

function* blockSteps(reader: ByteReader): Steps<Block> {
  const header = readHeader(reader);
  const transactions: Transaction[] = [];
  const count = reader.count(MIN_TRANSACTION);
  while (transactions.length < count)
    if (transactions.push(yield* transactionSteps(reader)) % ITEMS_PER_STEP === 0) yield;
  return { header, transactions };
}

export const readBlock = (reader: ByteReader): Block => runToEnd(blockSteps(reader));

/** Throws `malformed` unless the bytes are exactly one block. */
export function* decodeBlockSteps(bytes: Uint8Array): Steps<Block> {
  const reader = new ByteReader(bytes);
  const block = yield* blockSteps(reader);
  reader.finish();
  return block;
}

export const decodeBlock = (bytes: Uint8Array): Block => runToEnd(decodeBlockSteps(bytes));

/** Computes both ids of every transaction, which then has them in its cache. */
export const hashTransactions = ({ transactions }: Block): Steps<void> =>
  eachSteps(transactions, (tx) => {
    txid(tx);
    wtxid(tx);
  });

export function encodeBlock(block: Block, options: { readonly witness?: boolean } = {}): Buffer {
  const writer = new ByteWriter(options.witness === false ? blockBaseSize(block) : blockTotalSize(block));
  writeHeader(writer, block.header);
  writer.list(block.transactions, (tx) => writeTransaction(writer, tx, options));
  return writer.take();
}

const sumOf = (block: Block, size: (tx: Transaction) => number): number =>
  block.transactions.reduce((sum, tx) => sum + size(tx), HEADER_SIZE + compactSizeLength(block.transactions.length));

/** The size without witnesses, in bytes. */
export const blockBaseSize = (block: Block): number => sumOf(block, baseSize);

/** The size with witnesses, in bytes. */
export const blockTotalSize = (block: Block): number => sumOf(block, totalSize);

/** BIP 141. A valid block has at most 4,000,000. */
export const blockWeight = (block: Block): number => blockBaseSize(block) * 3 + blockTotalSize(block);
