/**
 * The write-ahead log: a list of segment files (segment.ts), and one queue of operations, so that appends, truncations
 * and drops take effect in the order of the calls. Indexes change synchronously with each call; the disk follows.
 * Appends that wait at the same time are written and synced together (group commit).
 *
 * On a full disk, appends are retried, and operations that free space may overtake them. Any other write error fails
 * the log for good. The "reserve" is disk space allocated in advance after the last record (`reserveBytes`).
 */
import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { isNoSpace } from "@coracle/base";
import { damageIn, type Pace, partOf } from "@coracle/base/integrity";
import type { DurableEnd } from "./durable-end.ts";
import { WalError } from "./errors.ts";
import type { FolderLock } from "./lock.ts";
import { rewriteMissing } from "./missing.ts";
import type { Operation } from "./operation.ts";
import { RecordEncoder } from "./record.ts";
import type { Recovered } from "./recover.ts";
import { syncFolder } from "./replace.ts";
import { scrubSegment } from "./scrub.ts";
import { Segment } from "./segment.ts";
import type { AppendOptions, Compactor, OpenWal, WalOptions } from "./types.ts";

export class SegmentedWal implements OpenWal {
  readonly #options: Required<WalOptions>;
  readonly #segments: Segment[];
  readonly #durableEnd: DurableEnd;
  readonly #lock: FolderLock;
  readonly #encoder = new RecordEncoder();
  #queue: Operation[] = [];
  #draining: Promise<void> | undefined;
  /** Never rejects. */
  #currentBatch: Promise<void> = Promise.resolve();
  #failure: WalError | undefined;
  #isClosing = false;
  /** Includes resets. Until they are done, the files hold records that the log does not. */
  #pendingTruncations = 0;
  #truncations = 0;
  /** Ends the pause before the next attempt on a full disk. */
  #retryNow: (() => void) | undefined;
  #resetIndex = 1;
  #nextIndex: number;
  #durableIndex: number;

  constructor(options: Required<WalOptions>, { segments, durableEnd }: Recovered, lock: FolderLock) {
    this.#options = options;
    this.#segments = segments;
    this.#durableEnd = durableEnd;
    this.#lock = lock;
    this.#nextIndex = this.#lastSegment.nextIndex;
    this.#durableIndex = this.lastIndex;
  }

  get firstIndex(): number {
    // There is no segment in the middle of a reset.
    return this.#segments[0]?.firstIndex ?? this.#resetIndex;
  }

  get lastIndex(): number {
    return this.#nextIndex - 1;
  }

  get durableIndex(): number {
    return this.#durableIndex;
  }

  get sizeBytes(): number {
    return this.#segments.reduce((sum, segment) => sum + segment.end, 0);
  }

  get missingFile(): string | undefined {
    const segment = this.#segments.at(-1);
    return segment?.isInPlace() === false ? segment.path : undefined;
  }

  get #lastSegment(): Segment {
    return this.#segments.at(-1) as Segment;
  }

  async append(records: readonly Uint8Array[], { startsNow = false }: AppendOptions = {}): Promise<number> {
    const oversized = records.find((record) => record.length > this.#options.maxRecordBytes);
    if (oversized)
      throw new WalError(
        "too-large",
        `A record of ${oversized.length} bytes is over the limit of ${this.#options.maxRecordBytes}; nothing was written.`,
      );
    if (records.length === 0) return this.lastIndex;
    const firstIndex = this.#nextIndex;
    const last = firstIndex + records.length - 1;
    await this.#enqueue({ records, firstIndex, startsNow }, () => {
      this.#nextIndex = last + 1;
    });
    return last;
  }

  async read(from: number, maxBytes: number): Promise<Uint8Array[]> {
    while (this.#draining && !this.#failure && this.#isAheadOfDisk(from)) await this.#currentBatch;
    this.#throwIfFailed();
    if (from < this.firstIndex)
      throw new WalError(
        "compacted",
        `Records before ${this.firstIndex} are gone (${from} was asked for); use a snapshot.`,
      );
    if (from > this.lastIndex) return [];
    const segment = this.#segments.findLast(({ firstIndex, nextIndex }) => firstIndex <= from && from < nextIndex);
    return segment ? this.#readFrom(segment, from, maxBytes) : [];
  }

  async scrub(pace: Pace): Promise<void> {
    const segments = [...this.#segments];
    for (const [i, segment] of segments.entries())
      await this.#scrub(segment, partOf(pace, i / segments.length, (i + 1) / segments.length));
  }

  async #scrub(segment: Segment, pace: Pace): Promise<void> {
    while (this.#draining && this.#pendingTruncations > 0) await Promise.all([this.#currentBatch, pace()]);
    this.#throwIfFailed();
    const truncations = this.#truncations;
    await scrubSegment(segment, pace).catch(async (error: unknown) => {
      this.#throwIfFailed();
      if (!damageIn(error)) throw error;
      // What the log itself has removed meanwhile is no damage.
      if (!this.#segments.includes(segment)) return;
      if (truncations === this.#truncations) throw error;
      await this.#scrub(segment, pace);
    });
  }

  truncateAfter(index: number): Promise<void> {
    if (index >= this.lastIndex) return this.#enqueue({ firstIndex: 0, run: async () => {} });
    return this.#enqueue({ firstIndex: 0, dropsFrom: index + 1, run: () => this.#truncate(index) }, () => {
      this.#nextIndex = Math.max(index + 1, this.firstIndex);
    });
  }

  /** A file's blocks are freed when it is closed. That is slow, so appends don't wait for it. */
  async dropBefore(index: number): Promise<void> {
    const removed: Segment[] = [];
    try {
      await this.#enqueue({ firstIndex: 0, makesRoom: true, run: () => this.#drop(index, removed) });
    } finally {
      for (const segment of removed) await segment.close();
    }
  }

  roll(): Promise<void> {
    return this.#enqueue({ firstIndex: 0, makesRoom: true, run: () => this.#rollUnlessFull() });
  }

  exclusively(task: (log: Compactor) => Promise<void>): Promise<void> {
    const runNow = (run: () => Promise<void>): Promise<void> =>
      new Promise((resolve, reject) => void this.#runBatch([{ firstIndex: 0, run, resolve, reject }]));
    const log: Compactor = {
      roll: () => runNow(() => this.#rollUnlessFull()),
      dropBefore: (index) => runNow(() => this.#drop(index)),
    };
    return new Promise((resolve, reject) => {
      const run = () => Promise.resolve(log).then(task).then(resolve, reject);
      this.#enqueue({ firstIndex: 0, makesRoom: true, run }).catch(reject);
    });
  }

  reset(nextIndex: number): Promise<void> {
    return this.#enqueue({ firstIndex: 0, dropsFrom: 0, run: () => this.#reset(nextIndex) }, () => {
      this.#nextIndex = nextIndex;
    });
  }

  stopRetrying(): void {
    this.#isClosing = true;
    this.#retryNow?.();
  }

  async close(): Promise<void> {
    this.stopRetrying();
    await this.#draining;
    if (this.#failure?.code === "closed") return;
    this.#failure = new WalError("closed", `The log in ${this.#options.dir} is closed.`);
    await Promise.all([...this.#segments, this.#durableEnd].map((file) => file.close()));
    await this.#lock.release();
  }

  #isAheadOfDisk(index: number): boolean {
    return this.#pendingTruncations > 0 || (index >= this.#lastSegment.nextIndex && index <= this.lastIndex);
  }

  async #readFrom(segment: Segment, from: number, maxBytes: number): Promise<Uint8Array[]> {
    try {
      return await segment.read(from, maxBytes);
    } catch (error) {
      if (this.#segments.includes(segment)) throw error;
      throw new WalError("compacted", `Record ${from} was dropped while it was being read; use a snapshot.`, {
        cause: error,
      });
    }
  }

  #throwIfFailed(): void {
    if (this.#failure) throw this.#failure;
  }

  #enqueue(operation: Omit<Operation, "resolve" | "reject">, updateIndexes?: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#throwIfFailed();
      updateIndexes?.();
      if (operation.dropsFrom !== undefined) this.#pendingTruncations++;
      // The spread comes last, because V8 takes a slow path for properties that follow a spread.
      this.#queue.push({ resolve, reject, ...operation });
      this.#draining ??= this.#drain();
    });
  }

  async #drain(): Promise<void> {
    // Yield once, so that all calls made before the next microtask join the first batch.
    if (!this.#queue[0]?.startsNow) await Promise.resolve();
    while (this.#queue.length > 0) {
      this.#currentBatch = this.#runBatch(this.#takeBatch());
      await this.#currentBatch;
    }
    this.#draining = undefined;
  }

  /** Takes the next operation. If it is an append, also takes all appends that directly follow it. */
  #takeBatch(): Operation[] {
    const boundary = this.#queue.findIndex((operation) => operation.run);
    return this.#queue.splice(0, boundary === -1 ? this.#queue.length : Math.max(boundary, 1));
  }

  async #runBatch(batch: Operation[]): Promise<void> {
    try {
      this.#throwIfFailed();
      const run = batch[0]?.run;
      if ((run || this.#isRollDue) && this.missingFile) await this.#requireFiles();
      await (run ? run() : this.#commitWithRetries(batch));
      for (const operation of batch) operation.resolve();
    } catch (error) {
      this.#failure ??= new WalError(
        "failed",
        `The log in ${this.#options.dir} could not be written: ${(error as Error).message}. What was acknowledged is safe; nothing more is accepted until a restart on a disk that works.`,
        { cause: error },
      );
      for (const operation of batch) operation.reject(this.#failure);
    }
    if (batch[0]?.dropsFrom !== undefined) this.#pendingTruncations--;
  }

  /** Writes a batch, waiting while the disk is full. None of its appends is acknowledged before all are durable. */
  async #commitWithRetries(batch: Operation[]): Promise<void> {
    await this.#retryWhileFull(async (isRetry) => {
      if (isRetry) await this.#makeRoom();
      if (!isRetry || !(await this.#discardIfDropped(batch))) await this.#commit(batch);
    });
    // A write to a deleted file succeeds, but no later process can read it.
    if (this.missingFile) await this.#requireFiles();
    assert(!this.#failure, "(3) a log that has failed acknowledges nothing");
    this.#durableIndex = this.#lastSegment.nextIndex - 1;
    assert(this.#durableIndex <= this.lastIndex || this.#pendingTruncations > 0, "(2) what is durable is in the log");
    this.#durableEnd.raise(this.#durableIndex);
  }

  async #requireFiles(): Promise<void> {
    const { dir, onMissing } = this.#options;
    const rewrite = () => rewriteMissing(dir, this.#lock, this.#durableEnd, this.#durableIndex, this.#segments);
    for (let file = this.missingFile; file; file = this.missingFile)
      await onMissing({ file, problem: "the file is missing" }, rewrite);
  }

  /** Repeats `write` for as long as it fails for lack of space. */
  async #retryWhileFull(write: (isRetry: boolean) => Promise<void>): Promise<void> {
    for (let wasFull = false; ; wasFull = true) {
      try {
        await write(wasFull);
        if (wasFull) this.#options.onFull(false);
        return;
      } catch (error) {
        if (!isNoSpace(error) || this.#isClosing) throw error;
        if (!wasFull) this.#options.onFull(true);
        await this.#pause();
      }
    }
  }

  /**
   * Whether the next operation that is not an append drops the whole batch. If so, removes what was already written of
   * it, so that it is never read as part of the log.
   */
  async #discardIfDropped(batch: Operation[]): Promise<boolean> {
    const at = this.#queue.findIndex(({ run }) => run);
    const { dropsFrom = Number.POSITIVE_INFINITY } = this.#queue[at] ?? {};
    if (dropsFrom > (batch[0] as Operation).firstIndex) return false;
    batch.push(...this.#queue.splice(0, at));
    await this.#lastSegment.truncateAfter(this.#lastSegment.nextIndex - 1);
    return true;
  }

  /**
   * Runs the operations that may free space ahead of the waiting appends. That is safe because they only drop older
   * records. Nothing may go ahead of a truncation or a reset.
   */
  async #makeRoom(): Promise<void> {
    const boundary = this.#queue.findIndex(({ run, makesRoom }) => run && !makesRoom);
    const beforeBoundary = boundary === -1 ? this.#queue : this.#queue.slice(0, boundary);
    const overtaking = beforeBoundary.filter(({ makesRoom }) => makesRoom);
    if (overtaking.length === 0) return;
    this.#queue = this.#queue.filter((operation) => !overtaking.includes(operation));
    for (const operation of overtaking) await this.#runBatch([operation]);
    this.#throwIfFailed();
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.#options.retryMs);
      this.#retryNow = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  async #commit(batch: Operation[]): Promise<void> {
    // With a reserve, the present segment still has space on a full disk, so don't wait for a new one.
    if (this.#isRollDue) await (this.#options.reserveBytes > 0 ? this.#rollUnlessFull() : this.#roll());
    const payloads: Uint8Array[] = [];
    for (const { records = [] } of batch) for (const record of records) payloads.push(record);
    const { firstIndex } = batch[0] as Operation;
    assert(firstIndex === this.#lastSegment.nextIndex, "(1) indexes are dense");
    const encoded = this.#encoder.encode(payloads, firstIndex, this.#durableIndex);
    await this.#lastSegment.append(encoded);
  }

  get #isRollDue(): boolean {
    return this.#lastSegment.end >= this.#options.segmentBytes;
  }

  async #roll(): Promise<void> {
    const { dir, reserveBytes } = this.#options;
    // Trim first: on a full disk, the next segment needs this one's preallocated space. Also, recovery would take the
    // remains of a failed append for corruption once another segment follows.
    await this.#lastSegment.trim();
    const next = await Segment.create(dir, this.#lastSegment.nextIndex, reserveBytes);
    this.#segments.push(next);
    if (this.#options.scansLazily) this.#segments.at(-3)?.thinIndex();
    await syncFolder(this.#options.dir);
    // Allocate the reserve at once, before other programs take the space that the last segment gave back.
    await next.reserve();
  }

  async #rollUnlessFull(): Promise<void> {
    if (this.#lastSegment.nextIndex === this.#lastSegment.firstIndex) return;
    await this.#roll().catch((error: unknown) => {
      if (!isNoSpace(error)) throw error;
    });
  }

  async #truncate(index: number): Promise<void> {
    this.#durableIndex = Math.min(this.#durableIndex, Math.max(index, this.firstIndex - 1));
    this.#truncations++;
    await this.#durableEnd.lower(this.#durableIndex);
    // Remove segments from the end, each durably, so that a crash leaves a shorter log and never one with a hole.
    while (this.#segments.length > 1 && this.#lastSegment.firstIndex > index)
      await this.#remove(this.#segments.pop() as Segment);
    await this.#lastSegment.scan();
    if (this.#lastSegment.nextIndex > index + 1)
      await this.#lastSegment.truncateAfter(Math.max(index, this.#lastSegment.firstIndex - 1));
    assert(this.#durableIndex < this.#lastSegment.nextIndex, "the mark never exceeds the last durable record");
  }

  async #drop(index: number, leftOpen?: Segment[]): Promise<void> {
    while (this.#segments.length > 1 && (this.#segments[1] as Segment).firstIndex <= index)
      await this.#remove(this.#segments.shift() as Segment, leftOpen);
  }

  async #reset(nextIndex: number): Promise<void> {
    const { dir, reserveBytes } = this.#options;
    this.#resetIndex = nextIndex;
    const old = this.#segments.splice(0);
    await this.#durableEnd.lower(0);
    while (old.length > 0) await this.#remove(old.pop() as Segment);
    await this.#retryWhileFull(
      async () => void this.#segments.push(await Segment.create(dir, nextIndex, reserveBytes)),
    );
    await syncFolder(this.#options.dir);
    this.#durableIndex = nextIndex - 1;
    this.#durableEnd.raise(this.#durableIndex);
  }

  async #remove(segment: Segment, leftOpen?: Segment[]): Promise<void> {
    if (leftOpen) leftOpen.push(segment);
    else await segment.close();
    await rm(segment.path, { force: true });
    await syncFolder(this.#options.dir);
  }
}
