/** Encodes and decodes the values in the chain's database, except coins (see `coins.ts`). */
import { type BlockHeader, decodeHeader, encodeHeader, HEADER_SIZE } from "../../primitives/block.ts";
import { sha256 } from "../../primitives/hash.ts";
import { decodeTransaction, encodeTransaction, type Transaction, txid } from "../../primitives/transaction.ts";
import { eachSteps, ITEMS_PER_STEP, runToEnd, type Steps } from "../../time-slices.ts";
import { damagedError } from "../errors.ts";
import type { Reward, RewardsEnd } from "../reward-types.ts";
import type { Coin, ScriptSummary } from "../types.ts";
import { nestedCoinLength, readNestedCoin, skipNestedCoin, writeNestedCoin } from "./coins.ts";
import { type Cursor, readVarint, varintLength, writeVarint } from "./varint.ts";

export interface HeaderRecord {
  readonly header: BlockHeader;
  readonly hasBlock: boolean;
  /** Whether this block itself was found or declared invalid. The state of its descendants follows from it. */
  readonly isFailed: boolean;
  readonly transactionCount: number;
  /** The block's size, if it was pruned. */
  readonly prunedBytes?: number | undefined;
}

const HAS_BLOCK = 1;
const IS_FAILED = 2;
const RECORD_BYTES = HEADER_SIZE + 5;
const PRUNED_RECORD_BYTES = RECORD_BYTES + 4;

export function encodeHeaderRecord(record: HeaderRecord): Buffer {
  const bytes = Buffer.alloc(record.prunedBytes === undefined ? RECORD_BYTES : PRUNED_RECORD_BYTES);
  encodeHeader(record.header).copy(bytes);
  bytes[HEADER_SIZE] = (record.hasBlock ? HAS_BLOCK : 0) | (record.isFailed ? IS_FAILED : 0);
  bytes.writeUInt32LE(record.transactionCount, HEADER_SIZE + 1);
  if (record.prunedBytes !== undefined) bytes.writeUInt32LE(record.prunedBytes, RECORD_BYTES);
  return bytes;
}

export function decodeHeaderRecord(bytes: Buffer): HeaderRecord {
  const isPruned = bytes.length === PRUNED_RECORD_BYTES;
  if (!isPruned && bytes.length !== RECORD_BYTES) throw damagedError("a header has the wrong length");
  const flags = bytes[HEADER_SIZE]!;
  return {
    header: decodeHeader(bytes.subarray(0, HEADER_SIZE)),
    hasBlock: (flags & HAS_BLOCK) !== 0,
    isFailed: (flags & IS_FAILED) !== 0,
    transactionCount: bytes.readUInt32LE(HEADER_SIZE + 1),
    prunedBytes: isPruned ? bytes.readUInt32LE(RECORD_BYTES) : undefined,
  };
}

/** What follows from the ancestors of an archived header. */
export interface ArchivedHeader {
  readonly hash: Buffer;
  readonly maxTime: number;
  readonly chainTransactionCount: number;
  readonly work: bigint;
}

/** The hash, the time in 4 bytes, the count in 6, and the work in as many as it takes. */
export function encodeArchivedHeader({ hash, maxTime, chainTransactionCount, work }: ArchivedHeader): Buffer {
  const numbers = Buffer.allocUnsafe(10);
  numbers.writeUIntLE(chainTransactionCount, numbers.writeUInt32LE(maxTime), 6);
  const digits = work.toString(16);
  return Buffer.concat([hash, numbers, Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, "hex")]);
}

export const decodeArchivedHeader = (bytes: Buffer): ArchivedHeader => ({
  hash: bytes.subarray(0, 32),
  maxTime: bytes.readUInt32LE(32),
  chainTransactionCount: bytes.readUIntLE(36, 6),
  work: BigInt(`0x${bytes.toString("hex", 42)}`),
});

type SpentCoins = readonly (readonly Coin[])[];
const CHECKSUM_BYTES = 4;
const checksum = (hash: Buffer, content: Buffer): Buffer =>
  sha256(Buffer.concat([hash, content])).subarray(0, CHECKSUM_BYTES);

/** The checksum also covers the block's `hash`. */
export function* encodeUndo(hash: Buffer, spent: SpentCoins): Steps<Buffer> {
  let length = varintLength(spent.length);
  yield* eachSteps(spent, (coins) => {
    length += varintLength(coins.length);
    for (const coin of coins) length += nestedCoinLength(coin);
  });
  const bytes = Buffer.allocUnsafe(CHECKSUM_BYTES + length);
  let at = writeVarint(bytes, spent.length, CHECKSUM_BYTES);
  yield* eachSteps(spent, (coins) => {
    at = writeVarint(bytes, coins.length, at);
    for (const coin of coins) at = writeNestedCoin(bytes, coin, at);
  });
  checksum(hash, bytes.subarray(CHECKSUM_BYTES)).copy(bytes);
  return bytes;
}

export function* decodeUndo(hash: Buffer, bytes: Buffer): Steps<SpentCoins> {
  const content = checkedUndo(hash, bytes);
  const cursor = { offset: 0 };
  const count = readVarint(content, cursor);
  const spent: Coin[][] = [];
  while (spent.length < count) if (spent.push(readSpent(content, cursor)) % ITEMS_PER_STEP === 0) yield;
  return spent;
}

/** The coins that one transaction spent. Skips those of the others without creating objects. */
export function decodeUndoAt(hash: Buffer, bytes: Buffer, position: number): readonly Coin[] {
  const content = checkedUndo(hash, bytes);
  const cursor = { offset: 0 };
  if (position >= readVarint(content, cursor)) return [];
  for (let before = 0; before < position; before++) {
    for (let coins = readVarint(content, cursor); coins > 0; coins--) skipNestedCoin(content, cursor);
  }
  return readSpent(content, cursor);
}

function checkedUndo(hash: Buffer, bytes: Buffer): Buffer {
  const content = bytes.subarray(CHECKSUM_BYTES);
  if (checksum(hash, content).equals(bytes.subarray(0, CHECKSUM_BYTES))) return content;
  throw damagedError("what a block spent does not match its checksum");
}

const readSpent = (content: Buffer, cursor: Cursor): Coin[] =>
  Array.from({ length: readVarint(content, cursor) }, () => readNestedCoin(content, cursor));

/** A transaction of a pruned block, and the coins that it spent. */
export interface KeptTransaction {
  readonly tx: Transaction;
  readonly spent: readonly Coin[];
}

/** The length of the undo data, the undo data in the same format as a block's, then the transaction. */
export function encodeKeptTransaction(tx: Transaction, spent: readonly Coin[]): Buffer {
  const undo = runToEnd(encodeUndo(txid(tx), [spent]));
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32LE(undo.length);
  return Buffer.concat([length, undo, encodeTransaction(tx)]);
}

export function decodeKeptTransaction(id: Buffer, bytes: Buffer): KeptTransaction {
  const end = 4 + bytes.readUInt32LE(0);
  const [spent = []] = runToEnd(decodeUndo(id, bytes.subarray(4, end)));
  return { tx: decodeTransaction(bytes.subarray(end)), spent };
}

/** Where a transaction is: its block's height, its position in the block, and its first byte there. */
export interface TxPosition {
  readonly height: number;
  readonly position: number;
  readonly offset: number;
}

export function encodeTxPosition({ height, position, offset }: TxPosition): Buffer {
  const bytes = Buffer.allocUnsafe(12);
  bytes.writeUInt32LE(height, 0);
  bytes.writeUInt32LE(position, 4);
  bytes.writeUInt32LE(offset, 8);
  return bytes;
}

export const decodeTxPosition = (bytes: Buffer): TxPosition => ({
  height: bytes.readUInt32LE(0),
  position: bytes.readUInt32LE(4),
  offset: bytes.readUInt32LE(8),
});

export const encodeSummary = ({ balance, received, coinCount, transactionCount }: ScriptSummary): Buffer =>
  encodeVarints([balance, received, coinCount, transactionCount]);

function encodeVarints(numbers: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(numbers.reduce((length, value) => length + varintLength(value), 0));
  let at = 0;
  for (const value of numbers) at = writeVarint(bytes, value, at);
  return bytes;
}

const NO_SUMMARY: ScriptSummary = { balance: 0, received: 0, coinCount: 0, transactionCount: 0 };

export function decodeSummary(bytes: Buffer | undefined): ScriptSummary {
  if (bytes === undefined) return NO_SUMMARY;
  const cursor = { offset: 0 };
  const next = (): number => readVarint(bytes, cursor);
  return { balance: next(), received: next(), coinCount: next(), transactionCount: next() };
}

/** Three hashes, then five varints. */
export const encodeReward = ({ txid, wtxid, blockHash, blockTime, height, vout, value, total }: Reward): Buffer =>
  Buffer.concat([txid, wtxid, blockHash, encodeVarints([blockTime, height, vout, value, total])]);

export function decodeReward(bytes: Buffer): Reward {
  const cursor = { offset: 96 };
  const next = (): number => readVarint(bytes, cursor);
  const [txid, wtxid, blockHash] = [bytes.subarray(0, 32), bytes.subarray(32, 64), bytes.subarray(64, 96)];
  return { txid, wtxid, blockHash, blockTime: next(), height: next(), vout: next(), value: next(), total: next() };
}

/** `hash` is that of the block at the end's height. */
export const encodeRewardsEnd = ({ height, count }: RewardsEnd, hash: Buffer): Buffer =>
  Buffer.concat([hash, encodeVarints([height, count])]);

export function decodeRewardsEnd(bytes: Buffer): RewardsEnd & { readonly hash: Buffer } {
  const cursor = { offset: 32 };
  return { hash: bytes.subarray(0, 32), height: readVarint(bytes, cursor), count: readVarint(bytes, cursor) };
}
