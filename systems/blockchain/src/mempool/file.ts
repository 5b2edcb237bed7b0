/**
 * Saves the mempool across restarts: its transactions, their arrival times and their fee deltas. The file is replaced
 * as a whole, so it is never half written.
 */
import { createHash } from "node:crypto";
import { open } from "node:fs/promises";
import { replaceFile } from "@coracle/base/files";
import { ByteReader, ByteWriter } from "../primitives/bytes.ts";
import { decodeTransactionSteps, encodeTransaction, type Transaction } from "../primitives/transaction.ts";
import { inSlices, mapNestedSteps, mapSteps, type Steps } from "../time-slices.ts";

export interface SavedTransaction {
  readonly tx: Transaction;
  readonly time: number;
}

export interface PoolFile {
  readonly waiting: readonly SavedTransaction[];
  /** By transaction id. */
  readonly deltas: readonly (readonly [txid: Buffer, feeDelta: number])[];
  /** The fee estimator's state, as JSON. */
  readonly estimates: unknown;
}

const MAGIC = Buffer.from("CORAPOOL");
const VERSION = 1;
const HEAD = new ByteWriter().bytes(MAGIC).u32(VERSION).take();
const CHECKSUM_BYTES = 32;
const HASHED_BYTES = 2 ** 20;
const MIN_ENTRY_BYTES = 14;
const DELTA_BYTES = 40;

const PIECE_TRANSACTIONS = 50;

/** Encodes in chunks, so that a full pool neither blocks the event loop nor is copied in memory as a whole. */
function* encodePool({ waiting, deltas, estimates }: PoolFile): Iterable<Buffer> {
  yield new ByteWriter().bytes(HEAD).compactSize(waiting.length).take();
  for (let at = 0; at < waiting.length; at += PIECE_TRANSACTIONS) {
    const piece = new ByteWriter(1024);
    for (const { tx, time } of waiting.slice(at, at + PIECE_TRANSACTIONS))
      piece.u32(time).varBytes(encodeTransaction(tx));
    yield piece.take();
  }
  const rest = new ByteWriter(1024);
  rest.list(deltas, ([txid, delta]) => rest.bytes(txid).i64(delta));
  yield rest.varBytes(Buffer.from(JSON.stringify(estimates ?? null))).take();
}

function* withChecksum(pieces: Iterable<Buffer>): Iterable<Buffer> {
  const hash = createHash("sha256");
  for (const piece of pieces) {
    hash.update(piece);
    yield piece;
  }
  yield hash.digest();
}

/** Undefined if the bytes are not a complete pool file. */
function* decodePool(bytes: Buffer): Steps<PoolFile | undefined> {
  const content = bytes.subarray(0, -CHECKSUM_BYTES);
  const hash = createHash("sha256");
  for (let at = 0; at < content.length; at += HASHED_BYTES) {
    hash.update(content.subarray(at, at + HASHED_BYTES));
    yield;
  }
  if (!hash.digest().equals(bytes.subarray(-CHECKSUM_BYTES))) return undefined;
  const reader = new ByteReader(content, HEAD.length);
  const waiting = yield* mapNestedSteps(Array(reader.count(MIN_ENTRY_BYTES)), function* () {
    return { time: reader.u32(), tx: yield* decodeTransactionSteps(Buffer.from(reader.varBytes())) };
  });
  // Earlier versions wrote deltas beyond 2^53.
  const readDelta = () => [Buffer.from(reader.hash()), Number(reader.wideI64())] as const;
  const deltas = yield* mapSteps(Array(reader.count(DELTA_BYTES)), readDelta);
  return { waiting, deltas, estimates: JSON.parse(reader.varBytes().toString()) };
}

/** Undefined if there is no readable file. Reads no more than the beginning of other files, however large they are. */
export async function readPool(path: string): Promise<PoolFile | undefined> {
  const bytes = await readIfPool(path).catch(() => undefined);
  return bytes && inSlices(decodePool(bytes));
}

async function readIfPool(path: string): Promise<Buffer | undefined> {
  const handle = await open(path);
  try {
    const { buffer } = await handle.read({ buffer: Buffer.alloc(HEAD.length), position: 0 });
    return buffer.equals(HEAD) ? await handle.readFile() : undefined;
  } finally {
    await handle.close();
  }
}

export const writePool = async (path: string, file: PoolFile): Promise<void> =>
  replaceFile(path, withChecksum(encodePool(file)));
