/** Each stored value ends with a CRC-32C of its key and itself, because LevelDB does not check what it reads. */
import type { Pace } from "@coracle/base/integrity";
import type { ClassicLevel } from "classic-level";
import { damagedError } from "../errors.ts";
import { crc32c } from "./leveldb/crc32c.ts";

type Level = ClassicLevel<Buffer, Buffer>;

const CHECKSUM_BYTES = 4;
/** Sorts before all other keys. Its value is the last key whose row has a checksum, or empty once all have one. */
const PROGRESS_KEY = Buffer.from("\0checksums", "latin1");
const AFTER_ALL_KEYS = Buffer.of(0xff);
const EMPTY = Buffer.alloc(0);
const MIGRATED_ROWS = 10_000;
const COMPACT_EVERY_BYTES = 32 * 2 ** 20;
const SCRUBBED_ROWS = 500;
const MAX_READ_BYTES = 2 ** 20;
/** A buffer for each small length. Allocating one for a row takes longer than its checksum. */
const scratch = Array.from({ length: 128 }, (_, length) => Buffer.alloc(length));

export const rowChecksum = (key: Buffer, value: Buffer): number => crc32c(value, crc32c(key));

/** The result is valid until the next call. */
export function withChecksum(key: Buffer, value: Buffer): Buffer {
  const length = value.length + CHECKSUM_BYTES;
  const stored = scratch[length] ?? Buffer.allocUnsafe(length);
  stored.set(value);
  stored.writeInt32LE(rowChecksum(key, value), value.length);
  return stored;
}

function valueIfIntact(key: Buffer, stored: Buffer): Buffer | undefined {
  if (stored.length < CHECKSUM_BYTES) return undefined;
  const value = stored.subarray(0, -CHECKSUM_BYTES);
  return stored.readInt32LE(value.length) === rowChecksum(key, value) ? value : undefined;
}

/** Throws `damaged`. */
export function checkedValue(key: Buffer, stored: Buffer): Buffer {
  const value = valueIfIntact(key, stored);
  if (!value) throw damagedError("a row does not match its checksum");
  return value;
}

/** Finds the damage that a compaction has copied into a new table. Rejects with `damaged`. */
export async function scrubRows(level: Level, pace: Pace): Promise<void> {
  const totalBytes = await level.approximateSize(PROGRESS_KEY, AFTER_ALL_KEYS);
  for await (const rows of rowsAfter(level, PROGRESS_KEY, SCRUBBED_ROWS)) {
    for (const [key, stored] of rows) checkedValue(key, stored);
    // `coracle verify` gives up on a check whose progress stands still.
    await pace((await level.approximateSize(PROGRESS_KEY, rows.at(-1)![0])) / Math.max(1, totalBytes));
  }
}

/**
 * Adds checksums to the rows of an earlier version, and continues where a crash has stopped that. The chain's format
 * row is in the first batch, so earlier versions refuse the database from then on.
 *
 * Without compactions, the replaced rows would stay. They could fill the disk, and pruning would count them as blocks.
 */
export async function addChecksums(level: Level): Promise<void> {
  const stored = await level.get(PROGRESS_KEY);
  let last = stored && checkedValue(PROGRESS_KEY, stored);
  if (last?.length === 0) return;
  let uncompacted = { from: last ?? PROGRESS_KEY, sizeBytes: 0 };
  for await (const rows of rowsAfter(level, last ?? PROGRESS_KEY, MIGRATED_ROWS)) {
    if (!last && rows.slice(0, 3).some((row) => valueIfIntact(...row))) throw damagedError("its first row is missing");
    const batch = level.batch();
    for (const [key, value] of rows) batch.put(key, withChecksum(key, value));
    last = rows.at(-1)![0];
    await batch.put(PROGRESS_KEY, withChecksum(PROGRESS_KEY, last)).write();
    for (const [key, value] of rows) uncompacted.sizeBytes += key.length + value.length;
    if (uncompacted.sizeBytes < COMPACT_EVERY_BYTES) continue;
    await level.compactRange(uncompacted.from, last);
    uncompacted = { from: last, sizeBytes: 0 };
  }
  if (last) await level.compactRange(uncompacted.from, last);
  await level.batch().put(PROGRESS_KEY, withChecksum(PROGRESS_KEY, EMPTY)).write();
}

/** Holds no iterator between two batches, since it would keep replaced tables on the disk. */
async function* rowsAfter(level: Level, after: Buffer, count: number): AsyncGenerator<[Buffer, Buffer][]> {
  for (let last = after; ;) {
    const iterator = level.iterator({ gt: last, highWaterMarkBytes: MAX_READ_BYTES });
    const rows = await iterator.nextv(count).finally(() => iterator.close());
    if (rows.length === 0) return;
    for (const [key] of rows) {
      if (key.compare(last) <= 0) throw damagedError("its rows are out of order");
      last = key;
    }
    yield rows;
  }
}
