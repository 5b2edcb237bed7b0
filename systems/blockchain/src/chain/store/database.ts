/**
 * The chain's view of LevelDB: keys and values are bytes, and a batch is written completely or not at all. A read
 * of a corrupt row fails with `damaged`. Tests replace it to simulate failures.
 */

import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import { freeBytesOn } from "@coracle/base/disk";
import { syncPath } from "@coracle/base/files";
import { type Damage, damageIn, type Pace, partOf } from "@coracle/base/integrity";
import { ClassicLevel } from "classic-level";
import type { BlockchainError } from "../../errors.ts";
import { eachSteps, inSlices } from "../../time-slices.ts";
import { asDatabaseError, closedError, damagedError, reopenedError } from "../errors.ts";
import { prepareFiles, type StartCheck, scrubFiles } from "./leveldb/check-files.ts";
import { DurableEnd } from "./leveldb/durable-end.ts";
import { addChecksums, checkedValue, scrubRows, withChecksum } from "./row-checksums.ts";

export type Operation =
  | { readonly type: "put"; readonly key: Buffer; readonly value: Buffer }
  | { readonly type: "del"; readonly key: Buffer };

export interface Range {
  readonly gte: Buffer;
  readonly lt: Buffer;
  readonly limit?: number;
  readonly reverse?: boolean;
}

export interface WriteOptions {
  /** Whether the write and all before it must also survive a power cut, and not only the end of the process. */
  readonly durable: boolean;
  /** Whether the write may be buffered in memory. A crash may lose it and all later ones. See `write-behind.ts`. */
  readonly canWait?: boolean;
}

export interface Database {
  readonly dir: string;
  get(key: Buffer): Promise<Buffer | undefined>;
  /** Reads one coin synchronously: a few microseconds when the table is in memory or in the system's cache. */
  getSync(key: Buffer): Buffer | undefined;
  getMany(keys: readonly Buffer[]): Promise<readonly (Buffer | undefined)[]>;
  write(operations: readonly Operation[], options: WriteOptions): Promise<void>;
  /** Yields the entries in large batches, from a snapshot that is taken at the call. */
  scan(range: Range): AsyncIterable<readonly (readonly [key: Buffer, value: Buffer])[]>;
  /** About how much of the disk the entries in this range take. Leaves out recent writes that are still in memory. */
  sizeOf(range: Pick<Range, "gte" | "lt">): Promise<number>;
  /** Gives the space of deleted entries in this range back to the disk. Reads and writes go on meanwhile. */
  compact(range: Pick<Range, "gte" | "lt">): Promise<void>;
  freeBytes(): Promise<number>;
  /** Verifies the checksums of all files and rows. Rejects with `damaged`. */
  scrub(pace: Pace): Promise<void>;
  /** For rows that contradict each other: calls `onDamage`, and returns the error to throw. */
  reportDamage(problem: string): BlockchainError;
  /**
   * Opens the database again, which must happen between a failed write and the next one: see `write-behind.ts`.
   * Whatever needs the database meanwhile is rejected with `busy`, and so are earlier scans that go on afterwards.
   */
  reopen(): Promise<void>;
  close(): Promise<void>;
}

export interface DamageOptions {
  /** Default: `usual`. */
  readonly startCheck?: StartCheck;
  /** Called whenever damage is found, before the call that found it fails. */
  readonly onDamage?: (damage: Damage) => void;
}

export interface DatabaseOptions extends DamageOptions {
  readonly dir: string;
  /** LevelDB's cache of uncompressed blocks. */
  readonly cacheBytes?: number;
}

const MIB = 2 ** 20;
const SCAN_BATCH = 1000;
/** Up to this many keys are read synchronously: using another thread would take longer. */
const FEW_KEYS = 8;

const levelOptions = ({ cacheBytes = 16 * MIB }: DatabaseOptions) => ({
  keyEncoding: "buffer" as const,
  valueEncoding: "buffer" as const,
  // Hashes, keys and signatures don't compress.
  compression: false,
  cacheSize: cacheBytes,
  writeBufferSize: 8 * MIB,
  maxOpenFiles: 256,
});

/** Rejects with `locked`, `damaged`, `disk-full` or `database`. */
export async function openDatabase(options: DatabaseOptions): Promise<Database> {
  const { dir, startCheck = "usual", onDamage } = options;
  let openings = 1;
  let isReopening = false;
  const report = (error: unknown): BlockchainError => {
    const known = asDatabaseError(error, dir);
    const damage = damageIn(known);
    if (damage) onDamage?.(damage);
    return known;
  };
  const translateError = (error: unknown): BlockchainError =>
    isReopening && !damageIn(error) ? reopenedError() : report(error);
  const translated = async <T>(work: () => Promise<T>): Promise<T> => {
    try {
      return await work();
    } catch (error) {
      throw translateError(error);
    }
  };
  const { level, durableEnd } = await translated(() => openLevel(options, startCheck));
  const checked = (key: Buffer, stored: Buffer | undefined) => stored && checkedValue(key, stored);
  const serially = createSerialQueue();
  return {
    dir,
    get: (key) => translated(async () => checked(key, await level.get(key))),
    getSync: (key) => {
      try {
        return checked(key, level.getSync(key));
      } catch (error) {
        throw translateError(error);
      }
    },
    getMany: (keys) =>
      translated(async () => {
        const rows =
          keys.length <= FEW_KEYS ? keys.map((key) => level.getSync(key)) : await level.getMany(keys as Buffer[]);
        return keys.map((key, i) => checked(key, rows[i]));
      }),
    write: (operations, { durable }) => {
      const write = () => writeBatch(level, operations, durable);
      return translated(() => serially(durable ? () => durableEnd.cover(write) : write));
    },
    scan: (range) => {
      if (isReopening) throw reopenedError();
      const opened = openings;
      return scan(level, range, (error) => (opened === openings ? translateError(error) : reopenedError()));
    },
    sizeOf: ({ gte, lt }) => translated(() => level.approximateSize(gte, lt)),
    compact: ({ gte, lt }) => translated(() => level.compactRange(gte, lt)),
    freeBytes: () => translated(() => freeBytesOn(dir)),
    scrub: async (pace) => {
      if (isReopening) throw reopenedError();
      const opened = openings;
      try {
        await scrubFiles(dir, durableEnd.position, partOf(pace, 0, 0.5));
        await scrubRows(level, partOf(pace, 0.5, 1));
      } catch (error) {
        // Files that were replaced or moved meanwhile are not damaged.
        if (opened !== openings) throw reopenedError();
        throw level.status === "open" ? report(error) : closedError();
      }
    },
    reportDamage: (problem) => report(damagedError(problem)),
    reopen: () =>
      translated(async () => {
        openings++;
        isReopening = true;
        await level.close();
        await prepareFiles(dir, startCheck);
        await level.open();
        isReopening = false;
      }),
    close: () => translated(() => serially(() => level.close().finally(() => durableEnd.close()))),
  };
}

async function openLevel(options: DatabaseOptions, startCheck: StartCheck) {
  const { dir } = options;
  await mkdir(dir, { recursive: true });
  await syncPath(dirname(dir));
  await requireUnused(dir);
  await prepareFiles(dir, startCheck);
  const durableEnd = await DurableEnd.open(dir);
  const level = new ClassicLevel<Buffer, Buffer>(dir, levelOptions(options));
  try {
    await level.open();
    await durableEnd.syncAllLogs();
    await addChecksums(level);
    return { level, durableEnd };
  } catch (error) {
    await Promise.allSettled([level.close(), durableEnd.close()]);
    throw error;
  }
}

/** Rejects with `locked`. With these options, LevelDB tries its lock and then gives up, before it reads any data. */
async function requireUnused(dir: string): Promise<void> {
  await new ClassicLevel(dir, { createIfMissing: false, errorIfExists: true }).open().catch((error: unknown) => {
    const known = asDatabaseError(error, dir);
    if (known.code === "locked") throw known;
  });
}

/**
 * Adds the operations to a native batch one by one. `level.batch(array)` copies each operation and looks up its
 * encodings, which took more time than all other work of the main thread for a block.
 */
async function writeBatch(
  level: ClassicLevel<Buffer, Buffer>,
  operations: readonly Operation[],
  durable: boolean,
): Promise<void> {
  const batch = level.batch();
  await inSlices(
    eachSteps(operations, (each) =>
      each.type === "put" ? batch.put(each.key, withChecksum(each.key, each.value)) : batch.del(each.key),
    ),
  );
  await batch.write({ sync: durable });
}

/** Not a generator itself, so that the iterator and its snapshot are created as soon as `scan` is called. */
function scan(
  level: ClassicLevel<Buffer, Buffer>,
  range: Range,
  translateError: (error: unknown) => BlockchainError,
): ReturnType<Database["scan"]> {
  const iterator = level.iterator({ ...range, fillCache: range.limit !== undefined });
  return (async function* () {
    try {
      for (;;) {
        const entries = await iterator.nextv(SCAN_BATCH);
        if (entries.length === 0) return;
        for (const entry of entries) entry[1] = checkedValue(entry[0], entry[1]);
        yield entries;
      }
    } catch (error) {
      throw translateError(error);
    } finally {
      await iterator.close();
    }
  })();
}
