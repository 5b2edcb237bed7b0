/**
 * A checksum of the whole UTXO set, which each block updates in its batch.
 *
 * A row's own checksum can't show that the row is missing, or that a deleted one is back. So the coins are divided
 * into buckets by their transaction ids, and each bucket has the sum of its rows' checksums. One bucket can be checked
 * without the others. The sums depend only on the coins, so all nodes have the same after the same block. They guard
 * against accidents: unlike MuHash they can be forged, but cost next to nothing.
 */
import { eachSteps, type Steps } from "../../time-slices.ts";
import { encodeCoin } from "../store/coins.ts";
import type { Database, Operation } from "../store/database.ts";
import { coinKey, endOf, META_KEYS, TABLES } from "../store/keys.ts";
import { rowChecksum } from "../store/row-checksums.ts";
import type { CoinChanges } from "./changes.ts";

type Rows = ReturnType<Database["scan"]>;

export const BUCKETS = 64;
const FIRST_BYTES_PER_BUCKET = 256 / BUCKETS;
const SUM_BYTES = 4;

export const bucketOf = (key: Buffer): number => Math.floor(key[1]! / FIRST_BYTES_PER_BUCKET);

const startOf = (bucket: number): Buffer =>
  bucket < BUCKETS ? Buffer.of(...TABLES.coins, bucket * FIRST_BYTES_PER_BUCKET) : endOf(TABLES.coins);

export const emptySums = (): Buffer => Buffer.alloc(BUCKETS * SUM_BYTES);

export const sumsRow = (sums: Buffer): Operation => ({ type: "put", key: META_KEYS.coinSums, value: sums });

export function addToSums(sums: Buffer, key: Buffer, value: Buffer, sign: 1 | -1 = 1): void {
  const at = bucketOf(key) * SUM_BYTES;
  sums.writeInt32LE((sums.readInt32LE(at) + sign * rowChecksum(key, value)) | 0, at);
}

export function* sumsAfter(sums: Buffer, changes: CoinChanges): Steps<Buffer> {
  const next = Buffer.from(sums);
  yield* eachSteps(changes, ([outpoint, { before, after }]) => {
    const key = coinKey(outpoint);
    if (before) addToSums(next, key, encodeCoin(before), -1);
    if (after) addToSums(next, key, encodeCoin(after));
  });
  return next;
}

/** Those of the tip. Throws `damaged`. */
export function storedSums(database: Database): Buffer {
  const sums = database.getSync(META_KEYS.coinSums);
  if (!sums) throw database.reportDamage("the checksum of the coins is missing");
  return sums;
}

/** For a new database, and for one of an earlier version. */
export async function storeSumsIfAbsent(database: Database): Promise<void> {
  if (await database.get(META_KEYS.coinSums)) return;
  const sums = emptySums();
  for await (const batch of database.scan({ gte: startOf(0), lt: startOf(BUCKETS) }))
    for (const [key, value] of batch) addToSums(sums, key, value);
  await database.write([sumsRow(sums)], { durable: false, canWait: true });
}

/**
 * The coins of one bucket or of all, as they are now. Rejects with `damaged` after the last one if they don't have
 * their sums. Must not be called while a batch is being written.
 */
export function checkedCoinRows(database: Database, bucket?: number): Rows {
  const [from, to] = bucket === undefined ? [0, BUCKETS] : [bucket, bucket + 1];
  const left = Buffer.from(storedSums(database));
  const rows = database.scan({ gte: startOf(from), lt: startOf(to) });
  // A load that a full disk has interrupted leaves coins that belong to no tip. The next attempt removes them.
  if (database.getSync(META_KEYS.snapshot) && left.equals(emptySums())) return rows;
  return (async function* () {
    for await (const batch of rows) {
      for (const [key, value] of batch) addToSums(left, key, value, -1);
      yield batch;
    }
    if (left.subarray(from * SUM_BYTES, to * SUM_BYTES).some((byte) => byte !== 0))
      throw database.reportDamage("the coins do not match their checksum");
  })();
}
