/**
 * Saves the pool between two runs: its transactions, when they came, and what was added to their fees by hand. The file
 * is replaced as a whole, so it is never half written.
 */
import { createHash } from "node:crypto";
import { open, readFile, rename, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { ByteReader, ByteWriter } from "../primitives/bytes.ts";
import { sha256 } from "../primitives/hash.ts";
import { decodeTransaction, encodeTransaction, type Transaction } from "../primitives/transaction.ts";

export interface Waiting {
  readonly tx: Transaction;
  readonly time: number;
}

export interface PoolFile {
  readonly waiting: readonly Waiting[];
  /** By transaction id. */
  readonly deltas: readonly (readonly [txid: Buffer, feeDelta: number])[];
  /** The fee estimator's state, as JSON. */
  readonly estimates: unknown;
}

const MAGIC = Buffer.from("CORAPOOL");
const VERSION = 1;
const CHECKSUM_BYTES = 32;

const PIECE_TRANSACTIONS = 50;

/** In pieces, so that a full pool takes neither the thread nor its size in memory once more. */
function* encodePool({ waiting, deltas, estimates }: PoolFile): Iterable<Buffer> {
  yield new ByteWriter().bytes(MAGIC).u32(VERSION).compactSize(waiting.length).take();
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
function decodePool(bytes: Buffer): PoolFile | undefined {
  const content = bytes.subarray(0, -CHECKSUM_BYTES);
  const isWhole = bytes.length > CHECKSUM_BYTES && sha256(content).equals(bytes.subarray(-CHECKSUM_BYTES));
  if (!isWhole) return undefined;
  const reader = new ByteReader(content);
  if (!reader.bytes(MAGIC.length).equals(MAGIC) || reader.u32() !== VERSION) return undefined;
  return {
    waiting: reader.list(14, () => ({ time: reader.u32(), tx: decodeTransaction(Buffer.from(reader.varBytes())) })),
    deltas: reader.list(40, () => [Buffer.from(reader.hash()), reader.i64()] as const),
    estimates: JSON.parse(reader.varBytes().toString()),
  };
}

/** Undefined if there is no readable file. */
export async function readPool(path: string): Promise<PoolFile | undefined> {
  const bytes = await readFile(path).catch(() => undefined);
  return bytes && decodePool(bytes);
}

export async function writePool(path: string, file: PoolFile): Promise<void> {
  const temporary = `${path}.new`;
  await flushed(temporary, (handle) => writeFile(handle, withChecksum(encodePool(file))));
  await rename(temporary, path);
  await flushed(dirname(path), async () => undefined, "r");
}

type Handle = Awaited<ReturnType<typeof open>>;

async function flushed(path: string, work: (handle: Handle) => Promise<unknown>, flags = "w"): Promise<void> {
  const handle = await open(path, flags);
  try {
    await work(handle);
    await handle.sync();
  } finally {
    await handle.close();
  }
}
