/** Scans the whole UTXO set: to count its coins, to hash them, or to search them. */

import { createHash } from "node:crypto";
import { watchStream } from "@coracle/base/readers";
import { sha256 } from "../../primitives/hash.ts";
import { TimeSlicer } from "../../time-slices.ts";
import { muHashDigest, muHashElement, muHashProduct } from "../muhash.ts";
import type { SerialQueue } from "../serial-queue.ts";
import { decodeCoin } from "../store/coins.ts";
import type { Database } from "../store/database.ts";
import { outpointAtEnd } from "../store/keys.ts";
import type { ChainEntry, Coin, CoinItem, CoinSetHash, CoinStats } from "../types.ts";
import { checkedCoinRows } from "./sums.ts";

/** The coins as the database has them, at the moment when `entry` was the tip. */
export interface RowScan {
  readonly entry: ChainEntry;
  readonly rows: ReturnType<Database["scan"]>;
}

/** A scan reads a LevelDB snapshot. Only its start goes through the chain's queue, so that it matches one tip. */
export const startScan = (
  serial: SerialQueue,
  database: Database,
  tree: { readonly tip: ChainEntry },
): Promise<RowScan> =>
  serial.run(async () => ({
    entry: tree.tip,
    rows: watchStream({ owner: "a scan of the UTXO set" }, checkedCoinRows(database)),
  }));

export async function* coinBatches(rows: RowScan["rows"]): AsyncIterable<readonly CoinItem[]> {
  for await (const batch of rows)
    yield batch.map(([key, value]) => ({ outpoint: outpointAtEnd(key), coin: decodeCoin(value) }));
}

interface SetHash {
  add(coin: Buffer): void;
  digest(): Buffer | undefined;
}

const setHashes: Readonly<Record<CoinSetHash, () => SetHash>> = {
  none: () => ({ add: () => undefined, digest: () => undefined }),
  hash_serialized_3: () => {
    const hasher = createHash("sha256");
    return { add: (coin) => void hasher.update(coin), digest: () => sha256(hasher.digest()) };
  },
  muhash: () => {
    let product = 1n;
    return {
      add: (coin) => {
        product = muHashProduct(product, muHashElement(coin));
      },
      digest: () => muHashDigest(product),
    };
  },
};

/** What Bitcoin Core counts for each coin besides its script: outpoint, height, amount and the script's length. */
const BOGO_BYTES = 50;

/** Counts all coins of a scan. Rejects with the signal's reason once it is aborted. */
export async function countCoins(
  { entry, rows }: RowScan,
  kind: CoinSetHash,
  signal: AbortSignal | undefined,
): Promise<CoinStats> {
  const slicer = new TimeSlicer(signal);
  const hash = setHashes[kind]();
  const total = { coinCount: 0, transactionCount: 0, totalAmount: 0, sizeBytes: 0, bogoSize: 0 };
  let last: Buffer | undefined;
  for await (const batch of rows) {
    for (const [key, value] of batch) {
      const outpoint = outpointAtEnd(key);
      const coin = decodeCoin(value);
      hash.add(serializeCoin(outpoint, coin));
      total.coinCount++;
      total.totalAmount += coin.value;
      total.sizeBytes += key.length + value.length;
      total.bogoSize += BOGO_BYTES + coin.script.length;
      if (!last?.equals(outpoint.hash)) total.transactionCount++;
      last = outpoint.hash;
      if (slicer.isOver) await slicer.next();
    }
  }
  return { entry, ...total, hash: hash.digest() };
}

/**
 * A coin in the form that Bitcoin Core hashes: txid (32 bytes), index (4), height and coinbase flag (4), amount (8),
 * the script's length as a compact size, and the script.
 */
export function serializeCoin({ hash, index }: { readonly hash: Buffer; readonly index: number }, coin: Coin): Buffer {
  const { length } = coin.script;
  const lengthBytes = length < 0xfd ? 1 : 3;
  const bytes = Buffer.allocUnsafe(48 + lengthBytes + length);
  hash.copy(bytes);
  bytes.writeUInt32LE(index, 32);
  bytes.writeUInt32LE(coin.height * 2 + (coin.isCoinbase ? 1 : 0), 36);
  bytes.writeBigInt64LE(BigInt(coin.value), 40);
  if (lengthBytes === 1) bytes[48] = length;
  else {
    bytes[48] = 0xfd;
    bytes.writeUInt16LE(length, 49);
  }
  coin.script.copy(bytes, 48 + lengthBytes);
  return bytes;
}
