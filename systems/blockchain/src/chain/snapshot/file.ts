/**
 * @format blockchain: A UTXO snapshot
 * The file of Bitcoin Core 27's `dumptxoutset`: the block's hash (32 bytes), the number of coins (8), then the coins,
 * sorted by outpoint. Each coin is preceded by its txid (32) and index (4).
 * @since preview 2: the file, which older releases can't read.
 */

import { createHash } from "node:crypto";
import { type FileHandle, open, rm } from "node:fs/promises";
import { renameDurably } from "@coracle/base/files";
import { BlockchainError } from "../../errors.ts";
import { sha256 } from "../../primitives/hash.ts";
import { eachSteps, inSlices } from "../../time-slices.ts";
import { serializeCoin } from "../coins/scan.ts";
import type { Chain, ChainEntry, CoinItem } from "../types.ts";
import { CompactReader, encodeCompactCoin } from "./compact-coin.ts";

const HEAD_BYTES = 40;
const READ_BYTES = 2 ** 20;
/** The maximum encoded size of a coin with its outpoint. */
const MAX_ITEM_BYTES = 10_100;

export interface SnapshotHead {
  /** The last block before the snapshot, in internal byte order. */
  readonly block: Buffer;
  readonly coinCount: number;
}

const encodeHead = ({ block, coinCount }: SnapshotHead): Buffer => {
  const bytes = Buffer.alloc(HEAD_BYTES);
  block.copy(bytes);
  bytes.writeBigUInt64LE(BigInt(coinCount), 32);
  return bytes;
};

function encodeItem({ outpoint, coin }: CoinItem): Buffer {
  const index = Buffer.alloc(4);
  index.writeUInt32LE(outpoint.index);
  return Buffer.concat([outpoint.hash, index, encodeCompactCoin(coin)]);
}

export interface WrittenSnapshot {
  /** The last block before the snapshot. */
  readonly entry: ChainEntry;
  readonly coinCount: number;
  /** `hash_serialized_3` of the coins, in internal byte order. A node needs it to load the file. */
  readonly hash: Buffer;
}

/** Two dumps to one path would write into the same temporary file. */
const pathsInUse = new Set<string>();

/**
 * Writes all coins of the chain. The file gets its name only when it is complete and on disk. Rejects with `exists` if
 * there is such a file or it is being written, and with the signal's reason once it is aborted.
 */
export async function writeSnapshot(
  path: string,
  chain: Pick<Chain, "scanCoins">,
  signal?: AbortSignal,
): Promise<WrittenSnapshot> {
  if (pathsInUse.has(path))
    throw new BlockchainError("exists", `${path} is being written. Wait, or name another file.`);
  pathsInUse.add(path);
  return writeCoins(path, chain, signal).finally(() => pathsInUse.delete(path));
}

async function writeCoins(
  path: string,
  chain: Pick<Chain, "scanCoins">,
  signal?: AbortSignal,
): Promise<WrittenSnapshot> {
  const partial = `${path}.incomplete`;
  await refuseExisting(path);
  const file = await open(partial, "w", 0o600);
  try {
    let coinCount = 0;
    const hasher = createHash("sha256");
    // A placeholder for the head. `appendFile`, unlike `write`, never writes partially without an error.
    await file.appendFile(Buffer.alloc(HEAD_BYTES));
    // Start the scan only when it is sure to be consumed: until it ends, LevelDB can't free deleted entries.
    const { entry, batches } = await chain.scanCoins();
    for await (const batch of batches) {
      signal?.throwIfAborted();
      for (const { outpoint, coin } of batch) hasher.update(serializeCoin(outpoint, coin));
      await file.appendFile(Buffer.concat(batch.map(encodeItem)));
      coinCount += batch.length;
    }
    await file.write(encodeHead({ block: entry.hash, coinCount }), 0, HEAD_BYTES, 0);
    await file.sync();
    await file.close();
    const hash = sha256(hasher.digest());
    await readBack(partial, hash);
    await renameDurably(partial, path);
    return { entry, coinCount, hash };
  } catch (error) {
    await file.close().catch(() => undefined);
    await rm(partial, { force: true });
    throw error;
  }
}

/** Makes the checks of a load. */
async function readBack(path: string, hash: Buffer): Promise<void> {
  const file = await openSnapshot(path);
  const found = await hashOfCoins(file).finally(() => file.close());
  if (!found.equals(hash)) throw badSnapshot(path, "it has other coins than were written");
}

/** Their `hash_serialized_3`, in internal byte order. */
export async function hashOfCoins(file: SnapshotFile): Promise<Buffer> {
  const hasher = createHash("sha256");
  for await (const items of file.coins())
    await inSlices(eachSteps(items, ({ outpoint, coin }) => hasher.update(serializeCoin(outpoint, coin))));
  return sha256(hasher.digest());
}

export interface SnapshotFile {
  readonly head: SnapshotHead;
  /** All coins, from the beginning. Rejects with `bad-snapshot` if the file is damaged. */
  coins(): AsyncIterable<readonly CoinItem[]>;
  close(): Promise<void>;
}

const badSnapshot = (path: string, problem: string, cause?: unknown): BlockchainError =>
  new BlockchainError("bad-snapshot", `${path} is not a complete snapshot: ${problem}. Nothing was changed.`, {
    cause,
  });

/** Rejects with `bad-snapshot`, or with the file system's error. */
export async function openSnapshot(path: string): Promise<SnapshotFile> {
  const file = await open(path, "r");
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
    if (bytesRead < HEAD_BYTES) throw badSnapshot(path, "it is too short");
    const head = { block: buffer.subarray(0, 32), coinCount: Number(buffer.readBigUInt64LE(32)) };
    return { head, coins: () => readCoins(path, file, head.coinCount), close: () => file.close() };
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function* readCoins(path: string, file: FileHandle, coinCount: number): AsyncGenerator<readonly CoinItem[]> {
  let left = coinCount;
  let position = HEAD_BYTES;
  for (let rest: Buffer = Buffer.alloc(0), isEnd = false; !isEnd;) {
    // A new buffer each time, since the coins are views of it.
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(READ_BYTES), 0, READ_BYTES, position);
    position += bytesRead;
    isEnd = bytesRead === 0;
    const bytes = Buffer.concat([rest, buffer.subarray(0, bytesRead)]);
    const items: CoinItem[] = [];
    const reader = new CompactReader(bytes);
    try {
      while (left > 0 && (isEnd || bytes.length - reader.offset >= MAX_ITEM_BYTES)) {
        items.push(readItem(reader));
        left--;
      }
    } catch (error) {
      throw badSnapshot(path, `coin ${coinCount - left + 1} of ${coinCount} can't be read`, error);
    }
    rest = bytes.subarray(reader.offset);
    if (left === 0 && rest.length > 0) throw badSnapshot(path, `something follows the last of ${coinCount} coins`);
    if (items.length > 0) yield items;
  }
}

function readItem(reader: CompactReader): CoinItem {
  const hash = reader.take(32);
  const index = reader.take(4).readUInt32LE();
  return { outpoint: { hash, index }, coin: reader.coin() };
}

async function refuseExisting(path: string): Promise<void> {
  const file = await open(path, "r").catch(() => undefined);
  await file?.close();
  if (file) throw new BlockchainError("exists", `${path} exists already. Move it away, or name another file.`);
}
