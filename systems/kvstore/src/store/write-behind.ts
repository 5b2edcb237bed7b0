/**
 * A write-behind buffer: flushes applied changes from memory to LMDB in batches ("generations"). A worker thread writes
 * one generation (the `middle` layer) while the next accumulates (`top`). Large generations are cheaper, since more of
 * their changes share a page. One transaction stores a generation with its log position and time, so LMDB holds the
 * state at exactly one entry, or records how much of the next one it has (applier.ts). After a crash the log replays
 * the rest, since every entry was durable before it was applied.
 *
 * Bounds:
 * - A generation is written `delayMs` after its first change, or as soon as it reaches `FLUSH_COUNT` or `FLUSH_BYTES`,
 *   but only after the one before it is done. While collections keep changing, it may wait `MAX_DELAYS` times as long.
 * - `fill` tells how much has accumulated meanwhile; the primary slows its writes by it. At `LIMIT_BYTES`, the thread that
 *   applies entries waits for the writing thread.
 * - A generation writes new pages before the old ones are free, so generations are small when the disk is short of room
 *   (`GenerationLimits`).
 * - While the disk is full, changes stay in memory and the server refuses new writes. Entries that others had accepted
 *   may still arrive; beyond `LIMIT_BYTES` the member stops instead of growing further.
 * - An operation that removes everything makes the changes before it unnecessary, so it can free a full disk.
 *
 * There are two table sets for the data, of which one is live (staged-restore.ts). Each table set has a table of keys
 * and a table of their parts. A generation has the changes of all tables and says which table set is live. The rows of
 * a table set that is no longer live are removed between generations, some at a time.
 */
import type { Position } from "@coracle/lease-log";
import type { KvStoreError } from "../errors.ts";
import type { EntryProgress } from "./applier.ts";
import type { DiskGuard } from "./disk-guard.ts";
import { reportGarbage } from "./garbage.ts";
import type { Layer } from "./layer.ts";
import { type PerTable, partsOf, type TableSet } from "./lmdb-file.ts";
import { type LmdbTable, renew } from "./lmdb-table.ts";
import type { LmdbWriter } from "./lmdb-writer.ts";
import type { FormatFeatures } from "./meta-table.ts";
import { Overlay } from "./overlay.ts";
import type { StagedRestoreState } from "./restore-state.ts";
import { otherTableSet } from "./staged-restore.ts";

const FLUSH_COUNT = 65_536;
const FLUSH_BYTES = 16 * 1024 * 1024;
const MAX_DELAYS = 10;
/** A generation with fewer bytes of collections' parts is cheap to write. */
const MIN_POSTPONED_BYTES = 256 * 1024;
/** A generation with more changes is slow to count and to sort. */
const MAX_POSTPONED_COUNT = 32_768;
/** `fill` is 1 when this much has accumulated while another generation is being written. */
const FULL_BYTES = 32 * 1024 * 1024;
const LIMIT_BYTES = 64 * 1024 * 1024;
/** How long to wait before writing to a full disk again. */
const RETRY_MS = 250;
/** The pause between two batches of deletes ("sweeps") in the table set that a restore has replaced. */
const SWEEP_MS = 50;

export interface AppliedState {
  readonly position: Position;
  readonly timeMs: number;
  readonly restoreState: StagedRestoreState;
  readonly features: FormatFeatures;
  /** Given if the changes include a part of the entry after `position`. */
  readonly progress?: EntryProgress | undefined;
  /** Numbers the calls of `advance` and `spill`, so that `drain` can tell when a state is on disk. */
  readonly sequence: number;
}

export interface Layers {
  /** Takes new changes. */
  readonly top: Layer;
  /** Holds the changes that are being written, or must be written again after a failure. */
  readonly middle: Layer;
  readonly lmdb: LmdbTable;
}

type GenerationLimits = Pick<DiskGuard, "maxChanges" | "maxChangeBytes">;

export class WriteBehind {
  readonly #layers: PerTable<Layers>;
  readonly #writer: LmdbWriter;
  readonly #delayMs: number;
  readonly #limits: GenerationLimits;
  #flushTimer: NodeJS.Timeout | undefined;
  #sweepTimer: NodeJS.Timeout | undefined;
  #isFlushOverdue = false;
  /** The state that includes the top layer; undefined when the top layer has no new entries. */
  #topState: AppliedState | undefined;
  /** The state that includes the middle layer; undefined when the middle layer is in LMDB. */
  #middleState: AppliedState | undefined;
  #writtenRestoreState: StagedRestoreState;
  #appliedSequence = 0;
  #writtenSequence = 0;
  #problem: KvStoreError | undefined;
  #retryAt = 0;
  #isAbandoned = false;
  #writeWaiters: (() => void)[] = [];

  constructor(
    layers: PerTable<Layers>,
    writer: LmdbWriter,
    restoreState: StagedRestoreState,
    { delayMs, disk }: { readonly delayMs: number; readonly disk: GenerationLimits },
  ) {
    this.#layers = layers;
    this.#writer = writer;
    this.#writtenRestoreState = restoreState;
    this.#delayMs = delayMs;
    this.#limits = disk;
    this.#scheduleSweep();
  }

  /** Why the last write failed. Cleared by the next successful write. */
  get problem(): KvStoreError | undefined {
    return this.#problem;
  }

  /** How full the top layers are while a flush is under way: 0 for empty, 1 for full. */
  get fill(): number {
    if (!this.#middleState) return 0;
    const { count, sizeBytes } = this.#topSize;
    const { maxChanges, maxChangeBytes } = this.#limits;
    return Math.min(1, Math.max(sizeBytes / Math.min(FULL_BYTES, 2 * maxChangeBytes), count / (2 * maxChanges)));
  }

  get pendingBytes(): number {
    return this.#topSize.sizeBytes + sizeOf(this.#layers.map(({ middle }) => middle)).sizeBytes;
  }

  /** Call this after each applied entry. Throws the disk's error, unless the disk is only full and memory has room. */
  advance(state: Omit<AppliedState, "sequence">): void {
    this.#topState = { sequence: ++this.#appliedSequence, ...state };
    if (this.#isOverThreshold) this.#flushIfIdle();
    while (this.#topSize.sizeBytes >= LIMIT_BYTES && this.#writer.isBusy) {
      // This wait blocks the main thread, so not even health probes are answered. Keep it short.
      this.#writer.raisePriority();
      this.#writer.finish();
    }
    const isFull = this.#topSize.sizeBytes >= LIMIT_BYTES;
    if (this.#problem && (this.#problem.code !== "disk-full" || isFull)) throw this.#problem;
    this.#scheduleFlush();
  }

  /** Writes all changes, and blocks until they are in LMDB. Throws the disk's error. */
  spill(state: Omit<AppliedState, "sequence">): void {
    this.#topState = { ...state, sequence: ++this.#appliedSequence };
    while (this.#writtenSequence < this.#appliedSequence) {
      if (!this.#writer.isBusy) this.#startFlush();
      this.#writer.finish();
      if (this.#problem) throw this.#problem;
    }
  }

  /**
   * Resolves once everything applied before the call is in LMDB. Rejects with `disk-full`, `damaged` or `failed`,
   * and then keeps the changes in memory.
   */
  async drain(): Promise<void> {
    const sequence = this.#appliedSequence;
    while (this.#writtenSequence < sequence && !this.#isAbandoned) {
      if (!this.#writer.isBusy) this.#startFlush();
      await this.#nextWriteDone();
      if (this.#problem && !this.#writer.isBusy) throw this.#problem;
    }
  }

  /** Drops all unwritten changes, before the content is replaced. Resolves once no write is under way. */
  async discard(): Promise<void> {
    this.#topState = undefined;
    while (this.#writer.isBusy) await this.#nextWriteDone();
    this.#clearTimers();
    this.#middleState = undefined;
    this.#writtenSequence = this.#appliedSequence;
    for (const { top, middle } of this.#layers) {
      top.overlay = new Overlay();
      middle.overlay = new Overlay();
    }
  }

  /** Call this after `discard`, once a restore has filled LMDB. */
  restored(restoreState: StagedRestoreState): void {
    this.#writtenRestoreState = restoreState;
    this.#scheduleSweep();
  }

  /** Stops all writing. The top layer may contain half an entry, which must never be written. */
  abandon(): void {
    this.#clearTimers();
    this.#topState = undefined;
    this.#isAbandoned = true;
  }

  #flushIfIdle(): void {
    if (this.#writer.isBusy || this.#isAbandoned) return;
    if (this.#problem && performance.now() < this.#retryAt) return;
    this.#startFlush();
  }

  /**
   * Starts the next write: the middle layer again if its write failed, otherwise the top layer. If the top layer
   * removes everything beneath it, the middle layer is skipped.
   */
  #startFlush(): void {
    this.#clearTimers();
    if (!this.#middleState || (this.#topState && this.#layers.every(isMiddleObsolete))) this.#rotateLayers();
    if (!this.#middleState) return;
    const { position, timeMs, restoreState, features, progress } = this.#middleState;
    const changes = this.#layers.map(({ middle: { overlay } }) => ({
      rows: overlay.copy(),
      clears: overlay.hidesLower,
    }));
    this.#writer.write({ changes, position, timeMs, restoreState, features, progress }, (failure) =>
      this.#onFlushed(failure),
    );
  }

  #rotateLayers(): void {
    this.#middleState = this.#topState;
    this.#topState = undefined;
    if (!this.#middleState) return;
    for (const { top, middle } of this.#layers) {
      middle.overlay = top.overlay;
      top.overlay = new Overlay();
    }
  }

  #onFlushed(failure: KvStoreError | undefined): void {
    this.#problem = failure;
    const { sizeBytes } = sizeOf(this.#layers.map(({ middle }) => middle));
    if (failure) this.#retryAt = performance.now() + RETRY_MS;
    else {
      this.#writtenSequence = this.#middleState?.sequence ?? this.#writtenSequence;
      this.#writtenRestoreState = this.#middleState?.restoreState ?? this.#writtenRestoreState;
      this.#middleState = undefined;
      for (const { middle, lmdb } of this.#layers) {
        lmdb.adopt(middle.overlay);
        middle.overlay = new Overlay();
      }
      this.#renewTables();
      reportGarbage(sizeBytes);
    }
    this.#afterWrite();
  }

  #afterWrite(): void {
    for (const resolve of this.#writeWaiters.splice(0)) resolve();
    if (this.#isOverThreshold || this.#isFlushOverdue) this.#flushIfIdle();
    this.#scheduleFlush();
    this.#scheduleSweep();
  }

  #renewTables(): void {
    const [keys, otherKeys, parts, otherParts] = this.#layers;
    renew([keys.lmdb, otherKeys.lmdb, parts.lmdb, otherParts.lmdb]);
  }

  get #topSize(): Size {
    return sizeOf(this.#layers.map(({ top }) => top));
  }

  get #isOverThreshold(): boolean {
    const { count, sizeBytes } = this.#topSize;
    const { maxChanges, maxChangeBytes } = this.#limits;
    return count >= Math.min(FLUSH_COUNT, maxChanges) || sizeBytes >= Math.min(FLUSH_BYTES, maxChangeBytes);
  }

  get #obsoleteTableSet(): TableSet | undefined {
    const { live, staged } = this.#writtenRestoreState;
    const tableSet = otherTableSet(live);
    const { size, expiring } = this.#layers[tableSet].lmdb;
    const rows = size + expiring + this.#layers[partsOf(tableSet)].lmdb.size;
    return staged || rows === 0 ? undefined : tableSet;
  }

  #scheduleSweep(delayMs = SWEEP_MS): void {
    if (this.#sweepTimer || this.#isAbandoned || this.#obsoleteTableSet === undefined) return;
    this.#sweepTimer = setTimeout(() => {
      this.#sweepTimer = undefined;
      this.#sweep();
    }, delayMs).unref();
  }

  #sweep(): void {
    const sweeps = this.#obsoleteTableSet;
    // If a write is under way, its end calls `#afterWrite`, which schedules the sweep again.
    if (sweeps === undefined || this.#writer.isBusy || this.#isAbandoned) return;
    this.#writer.write({ sweeps }, (failure) => {
      this.#renewTables();
      if (failure) this.#scheduleSweep(RETRY_MS);
      this.#afterWrite();
    });
  }

  #nextWriteDone(): Promise<void> {
    return new Promise((resolve) => this.#writeWaiters.push(resolve));
  }

  /**
   * Changes of a large collection rewrite the same few thousand B-tree leaves again and again. Each generation copies
   * them all several times, so one that lasts longer costs hardly more.
   */
  get #isWorthPostponing(): boolean {
    const parts = this.#layers[partsOf(this.#writtenRestoreState.live)].top.overlay;
    const { count } = this.#topSize;
    const isMostlyParts = 2 * parts.count > count && parts.sizeBytes >= MIN_POSTPONED_BYTES;
    return isMostlyParts && count <= MAX_POSTPONED_COUNT && !this.#middleState && !this.#writer.isBusy;
  }

  #scheduleFlush(delays = 1): void {
    if (this.#flushTimer || this.#writer.isBusy || this.#isAbandoned || !(this.#topState || this.#middleState)) return;
    const sequence = this.#appliedSequence;
    this.#flushTimer = setTimeout(
      () => {
        this.#flushTimer = undefined;
        const isChanging = this.#appliedSequence > sequence;
        if (isChanging && delays < MAX_DELAYS && this.#isWorthPostponing) return this.#scheduleFlush(delays + 1);
        // A timer may fire a little early by `performance.now`, and nothing else would try again.
        this.#retryAt = 0;
        this.#isFlushOverdue = this.#writer.isBusy;
        this.#flushIfIdle();
      },
      this.#problem ? RETRY_MS : this.#delayMs,
    );
    this.#flushTimer.unref();
  }

  #clearTimers(): void {
    clearTimeout(this.#flushTimer);
    clearTimeout(this.#sweepTimer);
    this.#flushTimer = undefined;
    this.#sweepTimer = undefined;
    this.#isFlushOverdue = false;
  }
}

interface Size {
  readonly count: number;
  readonly sizeBytes: number;
}

function sizeOf(layers: readonly Layer[]): Size {
  let [count, sizeBytes] = [0, 0];
  for (const { overlay } of layers) {
    count += overlay.count;
    sizeBytes += overlay.sizeBytes;
  }
  return { count, sizeBytes };
}

const isMiddleObsolete = ({ top, middle }: Layers): boolean => top.overlay.hidesLower || middle.overlay.isEmpty;
