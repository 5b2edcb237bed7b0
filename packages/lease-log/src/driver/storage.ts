/**
 * One member's disk: the write-ahead log and the meta file, with the newest entries cached in memory. `recover` aligns
 * the log with the state machine at start. The log's "base" is the position just before its first entry. A disk is
 * "incomplete" if it may lack acknowledged writes; such a member never leads.
 */
import { dirname, join } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import type { Pace } from "@coracle/base/integrity";
import { type AppendOptions, type OpenWal, openWal, WalError, type WalOptions } from "@coracle/wal";
import type { Meta, RecoveredState } from "../core/types.ts";
import { corrupt, LeaseLogError } from "../errors.ts";
import type { LogLimits } from "../options.ts";
import type { Position } from "../types.ts";
import { EntryCache } from "./cache.ts";
import { type Block, blockOf, encodeBase, epochOf, isBase, recordsOf } from "./entries.ts";
import { emptyMeta, readMeta, writeMeta } from "./meta-file.ts";

/** What is read at once is decoded without yielding. */
const READ_BYTES = 1 << 20;
/** A sparse index maps an entry to its byte offset about this often, to estimate the size of a range. */
const INDEX_INTERVAL_BYTES = 256 << 10;

type StorageLimits = Pick<LogLimits, "maxCommandBytes" | "cacheBytes">;

export class Storage {
  readonly cache: EntryCache;
  readonly #wal: OpenWal;
  /** A write reuses the file that it replaced before, so a scrub must not read meanwhile. */
  readonly #withMetaFile = createSerialQueue();
  readonly #metaPath: string;
  #sparseIndex: { readonly index: number; readonly bytes: number }[] = [];
  #totalBytes = 0;

  private constructor(wal: OpenWal, metaPath: string, limits: StorageLimits) {
    this.#wal = wal;
    this.#metaPath = metaPath;
    this.cache = new EntryCache(limits.cacheBytes);
  }

  /** `onFull` is called when writes begin to wait because the disk is full, and again when they go on. */
  static async open(
    dir: string,
    limits: StorageLimits,
    onFull: (isFull: boolean) => void,
    tail: Pick<WalOptions, "onLostTail" | "onTornTail"> = {},
  ): Promise<Storage> {
    const maxRecordBytes = limits.maxCommandBytes + 1024;
    const options = { dir: join(dir, "log"), segmentBytes: 32 << 20, maxRecordBytes, onFull, ...tail };
    const wal = await openWal(options).catch((error: unknown) => {
      throw walFailure(error);
    });
    return new Storage(wal, join(dir, "meta.json"), limits);
  }

  get durableIndex(): number {
    return this.#wal.durableIndex;
  }

  get firstIndex(): number {
    return this.#wal.firstIndex;
  }

  get sizeBytes(): number {
    return this.#wal.sizeBytes;
  }

  /**
   * Makes log and state consistent after a start. If the state is not within the log (after an interrupted snapshot, or
   * if files were lost), the log starts again at the state, and the disk counts as incomplete until a primary says
   * otherwise. On an empty disk, `freshDataId` is saved. With `refusesLoss`, lost files are damage, and nothing changes.
   */
  async recover(
    applied: Position,
    freshDataId: string,
    { refusesLoss = false } = {},
  ): Promise<{ readonly restored: RecoveredState; readonly warning: string | undefined }> {
    const storedMeta = await readMeta(this.#metaPath);
    const meta = storedMeta ?? emptyMeta(freshDataId);
    const log = await this.#scan(applied, meta.isComplete);
    if (!storedMeta && (log.last > 0 || applied.index > 0)) throw this.#missingMeta();
    if (!storedMeta) await this.writeMeta(meta);
    const isStateInLog = applied.index >= log.base.index && log.epochAt(applied.index) === applied.epoch;
    const isLogLost = meta.isComplete && log.last === 0;
    if (isStateInLog && !isLogLost) return { restored: { ...log, meta, applied: applied.index }, warning: undefined };
    if (refusesLoss && meta.isComplete) {
      const problem = `the state is at entry ${applied.index}, which is not in the log (${log.base.index} to ${log.last}): files of either are lost`;
      throw corrupt({ file: dirname(this.#metaPath), problem });
    }
    // Mark the disk first: after the reset, nothing else shows that entries were lost.
    const incomplete = { ...meta, isComplete: false };
    await this.writeMeta(incomplete);
    await this.reset(applied);
    const restored = { meta: incomplete, base: applied, runs: [], last: applied.index, applied: applied.index };
    return {
      restored,
      warning: "log and state do not meet: this replica copies from the primary before it counts again",
    };
  }

  /**
   * Reads the log to rebuild the cache and the index at which each epoch begins. The first record is the base, unless
   * the log begins at index 1, or was cut on a full disk and begins right after the state (compaction.ts). The latter
   * is not assumed of an incomplete disk, where an interrupted snapshot may have left the same layout.
   */
  async #scan(applied: Position, isComplete: boolean) {
    const first = this.#wal.firstIndex;
    const hasNoBase = first === 1 || (isComplete && first === applied.index + 1);
    let base: Position = hasNoBase && first > 1 ? applied : { epoch: 0, index: 0 };
    const runs: { epoch: number; first: number }[] = [];
    for (let index = first; index <= this.#wal.lastIndex;) {
      const records = await this.#wal.read(index, READ_BYTES);
      for (const [i, record] of records.entries()) {
        // Applied entries are not cached, but compaction must know their size.
        if (index + i <= applied.index) this.#countBytes(index + i, record.length);
        const epoch = epochOf(record);
        const isBaseRecord = index + i === first && (!hasNoBase || isBase(record));
        if (isBaseRecord) base = { epoch, index: first };
        else if ((runs.at(-1)?.epoch ?? base.epoch) !== epoch) runs.push({ epoch, first: index + i });
      }
      const skipped = Math.max(0, applied.index + 1 - index);
      if (skipped < records.length) this.#cacheAndIndex(blockOf(index + skipped, records.slice(skipped)));
      index += records.length;
    }
    const last = this.#wal.lastIndex;
    const epochAt = (index: number) =>
      index > last ? undefined : (runs.findLast((run) => run.first <= index)?.epoch ?? base.epoch);
    return { base, runs, last, epochAt };
  }

  /** Starts to write the block; resolves once it is durable. */
  append(block: Block, options?: AppendOptions): Promise<unknown> {
    this.#cacheAndIndex(block);
    return this.#wal.append(recordsOf(block), options);
  }

  #cacheAndIndex(block: Block): void {
    this.cache.push(block);
    this.#countBytes(block.first + block.count - 1, block.bytes.length);
  }

  #countBytes(lastIndex: number, sizeBytes: number): void {
    this.#totalBytes += sizeBytes;
    if (this.#totalBytes - (this.#sparseIndex.at(-1)?.bytes ?? -Infinity) < INDEX_INTERVAL_BYTES) return;
    this.#sparseIndex.push({ index: lastIndex, bytes: this.#totalBytes });
  }

  async truncateAfter(index: number): Promise<void> {
    this.cache.truncateAfter(index);
    while ((this.#sparseIndex.at(-1)?.index ?? 0) > index) this.#sparseIndex.pop();
    await this.#wal.truncateAfter(index);
  }

  /** Empties the log and starts it again after `base`. */
  async reset(base: Position): Promise<void> {
    this.cache.clear();
    this.#sparseIndex = [];
    this.#totalBytes = 0;
    await this.#wal.reset(Math.max(1, base.index));
    if (base.index > 0) await this.#wal.append([encodeBase(base)]);
  }

  async read(from: number, maxBytes: number): Promise<Block> {
    return blockOf(from, await this.#wal.read(from, maxBytes));
  }

  /** Drops entries before `index`, in whole segments only. */
  async dropBefore(index: number): Promise<void> {
    await this.#wal.dropBefore(index);
    const first = this.#wal.firstIndex;
    // Keep one earlier sample. Without it, `bytesAfter` would count everything that was ever written.
    const lastDropped = this.#sparseIndex.findLastIndex((sample) => sample.index < first);
    this.#sparseIndex = this.#sparseIndex.slice(Math.max(0, lastDropped));
  }

  /** Begins a new segment with the next entry, so that `dropBefore` can then drop everything written so far. */
  roll(): Promise<void> {
    return this.#wal.roll();
  }

  /** Roughly the index at which the last `bytes` of the log begin. */
  indexOfLast(bytes: number): number {
    return this.#sparseIndex.findLast((sample) => this.#totalBytes - sample.bytes >= bytes)?.index ?? 0;
  }

  /** About how many bytes follow `index`. */
  bytesAfter(index: number): number {
    // Each step of the core asks, and there are hundreds of samples.
    let [low, high] = [0, this.#sparseIndex.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#sparseIndex[middle]?.index as number) <= index) low = middle + 1;
      else high = middle;
    }
    return this.#totalBytes - (low > 0 ? (this.#sparseIndex[low - 1]?.bytes as number) : 0);
  }

  writeMeta(meta: Meta): Promise<void> {
    return this.#withMetaFile(() => writeMeta(this.#metaPath, meta)).catch((error: unknown) => {
      // If the folder was deleted meanwhile, that is damage, which a repair mends.
      const file = this.#wal.missingFile;
      throw file === undefined ? error : corrupt({ file, problem: "the file is missing" });
    });
  }

  /** Rejects with the damage that it finds. */
  async scrub(pace: Pace): Promise<void> {
    if (!(await this.#withMetaFile(() => readMeta(this.#metaPath)))) throw this.#missingMeta();
    await this.#wal.scrub(pace);
  }

  #missingMeta(): LeaseLogError {
    return corrupt({ file: this.#metaPath, problem: "it is missing while there is data beside it" });
  }

  /** Makes writes that wait for room fail. Unlike `close`, this keeps the folder locked. */
  stopRetrying(): void {
    this.#wal.stopRetrying();
  }

  close(): Promise<void> {
    return this.#wal.close();
  }
}

export function walFailure(error: unknown): LeaseLogError {
  const code =
    error instanceof WalError && (error.code === "corrupt" || error.code === "locked") ? error.code : "failed";
  return new LeaseLogError(code, error instanceof Error ? error.message : String(error), { cause: error });
}
