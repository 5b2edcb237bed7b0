/**
 * A write-behind buffer: collects the writes marked `canWait`, and flushes them to the database in large batches.
 *
 * A node that fetches the chain connects thousands of small blocks a second. Giving each to LevelDB's thread and
 * waiting for it took a third of the main thread's time. Reads see the buffered writes too.
 *
 * A crash loses the buffer. The database is then as it was after an earlier block, because each batch contains
 * everything that was written before it. A timer flushes the buffer if no further write comes.
 *
 * After a failed write, all others are refused until the database is opened again. LevelDB itself would accept them but
 * lose them on reopening, because the torn record of the failed write hides them in its log.
 */

import { createSerialQueue } from "@coracle/base/async";
import type { Pace } from "@coracle/base/integrity";
import { type PodClock, systemClock } from "@coracle/pod";
import { BlockchainError } from "../../errors.ts";
import { hashKey } from "../../primitives/hash.ts";
import type { Database, Operation, Range, WriteOptions } from "./database.ts";
import { mergedScan } from "./merged-scan.ts";

/** Once this many bytes are buffered, the next write flushes them. */
const MAX_BYTES = 4 * 2 ** 20;
/** A write with more operations is a large batch by itself. Buffering it would block the event loop. */
const MAX_OPERATIONS_TO_BUFFER = 20_000;
const MAX_WAIT_MS = 1_000;

type Batch = ReadonlyMap<string, Operation>;
const EMPTY_BATCH: Batch = new Map();
const ignore = (): void => undefined;

const sizeOf = (operation: Operation): number =>
  operation.key.length + (operation.type === "put" ? operation.value.length : 0);

export class WriteBehind implements Database {
  readonly #inner: Database;
  readonly #clock: Pick<PodClock, "after">;
  /** The last operation on each key. */
  #buffer = new Map<string, Operation>();
  #bufferedBytes = 0;
  /** The batch that is being written. */
  #flushing = EMPTY_BATCH;
  readonly #enqueue = createSerialQueue();
  /** The error of the write that failed since the database was opened. */
  #failure: unknown;
  #cancelTimer: (() => void) | undefined;

  constructor(inner: Database, clock: Pick<PodClock, "after"> = systemClock) {
    this.#inner = inner;
    this.#clock = clock;
  }

  get dir(): string {
    return this.#inner.dir;
  }

  async get(key: Buffer): Promise<Buffer | undefined> {
    const found = this.#find(key);
    return found ? valueOfOperation(found) : this.#inner.get(key);
  }

  getSync(key: Buffer): Buffer | undefined {
    const found = this.#find(key);
    return found ? valueOfOperation(found) : this.#inner.getSync(key);
  }

  async getMany(keys: readonly Buffer[]): Promise<readonly (Buffer | undefined)[]> {
    const found = keys.map((key) => this.#find(key));
    const missing = keys.filter((_, i) => !found[i]);
    const stored = missing.length === 0 ? [] : await this.#inner.getMany(missing);
    let next = 0;
    return found.map((operation) => (operation ? valueOfOperation(operation) : stored[next++]));
  }

  async write(operations: readonly Operation[], { durable, canWait = false }: WriteOptions): Promise<void> {
    if (durable || !canWait || operations.length > MAX_OPERATIONS_TO_BUFFER)
      return this.#startWrite(operations, durable);
    // Flush before buffering these operations: if the flush fails, they must not be written later.
    if (this.#bufferedBytes >= MAX_BYTES) await this.flush();
    for (const operation of operations) {
      this.#buffer.set(hashKey(operation.key), operation);
      this.#bufferedBytes += sizeOf(operation);
    }
    this.#cancelTimer ??= this.#clock.after(MAX_WAIT_MS, () => {
      this.#cancelTimer = undefined;
      this.flush().catch(ignore);
    });
  }

  /** Resolves once the database has all that was written so far. */
  flush(): Promise<void> {
    return this.#startWrite(undefined, false);
  }

  scan(range: Range): ReturnType<Database["scan"]> {
    const isInRange = ({ key }: Operation): boolean =>
      Buffer.compare(key, range.gte) >= 0 && Buffer.compare(key, range.lt) < 0;
    const changes = new Map<string, Operation>();
    for (const batch of [this.#flushing, this.#buffer])
      for (const [name, operation] of batch) if (isInRange(operation)) changes.set(name, operation);
    return changes.size === 0 ? this.#inner.scan(range) : mergedScan(this.#inner, range, [...changes.values()]);
  }

  sizeOf(range: Pick<Range, "gte" | "lt">): Promise<number> {
    return this.#inner.sizeOf(range);
  }

  compact(range: Pick<Range, "gte" | "lt">): Promise<void> {
    return this.#inner.compact(range);
  }

  freeBytes(): Promise<number> {
    return this.#inner.freeBytes();
  }

  scrub(pace: Pace): Promise<void> {
    return this.#inner.scrub(pace);
  }

  reportDamage(problem: string): BlockchainError {
    return this.#inner.reportDamage(problem);
  }

  /** Also flushes the buffer, since a full disk may have prevented that. */
  async reopen(): Promise<void> {
    await this.#inner.reopen();
    this.#failure = undefined;
    await this.flush();
  }

  /** If the disk has no room for the buffer, it is lost as in a crash. */
  async close(): Promise<void> {
    this.#cancelTimer?.();
    await this.flush().catch(ignore);
    await this.#inner.close();
  }

  #find(key: Buffer): Operation | undefined {
    if (this.#buffer.size + this.#flushing.size === 0) return undefined;
    const name = hashKey(key);
    return this.#buffer.get(name) ?? this.#flushing.get(name);
  }

  #startWrite(operations: readonly Operation[] | undefined, durable: boolean): Promise<void> {
    return this.#enqueue(() => this.#writeBatch(operations, durable));
  }

  /** Writes the buffer and `operations` as one batch. If that fails, the buffer is kept. */
  async #writeBatch(operations: readonly Operation[] | undefined, durable: boolean): Promise<void> {
    const batch = this.#buffer;
    if (batch.size === 0 && operations === undefined) return;
    if (this.#failure) throw this.#failure;
    this.#flushing = batch;
    this.#buffer = new Map();
    this.#bufferedBytes = 0;
    try {
      await this.#inner.write([...batch.values(), ...(operations ?? [])], { durable });
    } catch (error) {
      const isReopening = error instanceof BlockchainError && error.code === "busy";
      if (!isReopening) this.#failure = error;
      const undoOperations = isReopening ? [] : await this.#undoOperations(operations ?? []);
      this.#buffer = new Map([...undoOperations, ...batch, ...this.#buffer]);
      // Make the next write flush first, so that the buffer can't grow while writes fail.
      this.#bufferedBytes = MAX_BYTES;
      throw error;
    } finally {
      this.#flushing = EMPTY_BATCH;
    }
  }

  /**
   * The operations that restore the current values of a failed write's keys. If only the sync failed, the write may
   * appear once the database is reopened. These operations then undo it.
   */
  async #undoOperations(operations: readonly Operation[]): Promise<readonly (readonly [string, Operation])[]> {
    const keys = operations.map(({ key }) => key);
    const values = await this.#inner.getMany(keys).catch(() => undefined);
    if (!values) return [];
    return keys.map((key, i) => {
      const value = values[i];
      return [hashKey(key), value ? { type: "put", key, value } : { type: "del", key }];
    });
  }
}

const valueOfOperation = (operation: Operation): Buffer | undefined =>
  operation.type === "put" ? operation.value : undefined;
