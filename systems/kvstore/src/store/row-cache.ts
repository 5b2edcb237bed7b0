/**
 * A cache of the rows that were recently read from LMDB or written to it. Reading a row from LMDB costs a
 * call into native code, a copy and a checksum.
 *
 * The cache is a list of append-only logs (row-log.ts), the newest first. A full log, or one that the LMDB writer
 * hands over, moves the others back, and the oldest are evicted when there is no more room. A row that is used in the
 * older half of the logs is copied into the newest one. This keeps the rows in use about as well as an LRU list would,
 * but a hit in the newer half changes nothing.
 */
import { type Span, spanOf } from "./bytes.ts";
import { hashOf } from "./key-hash.ts";
import { RowLog } from "./row-log.ts";

/** The approximate cost of a row beyond its bytes. */
const ROW_BYTES = 24;
/**
 * When at least this many rows were written, their log joins the list as it is. Fewer rows are copied, so that they do
 * not displace those that are read.
 */
const MIN_ADOPTED_ROWS = 16_384;
/** More logs would keep the rows in use more exactly, but a row that is not cached is searched for in all of them. */
const MAX_LOGS = 8;

type Read = (key: Uint8Array) => Buffer | undefined;

export class RowCache {
  readonly #maxBytes: number;
  #logs: RowLog[] = [new RowLog()];

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * The row of `key` without its first `skipped` bytes; `read` fetches it if it is not cached. The bytes belong to the
   * cache and must not be changed.
   */
  get(key: Uint8Array, read: Read, hash = hashOf(key), skipped = 0): Buffer | undefined {
    const logs = this.#logs;
    for (let age = 0; age < logs.length; age++) {
      const log = logs[age] as RowLog;
      const position = log.positionOf(key, hash);
      if (position < 0) continue;
      if (age * 2 >= logs.length) this.#add(key, log.storedAt(position), hash);
      return log.storedAt(position, skipped);
    }
    const row = read(key);
    if (row) this.#add(key, row, hash);
    return skipped > 0 ? row?.subarray(skipped) : row;
  }

  /** Where the row is that `get` would return. */
  find(key: Uint8Array, read: Read, hash: number, skipped: number): Span | undefined {
    const newest = this.#logs[0] as RowLog;
    const position = newest.positionOf(key, hash);
    if (position >= 0) return newest.spanAt(position, skipped);
    const row = this.get(key, read, hash, skipped);
    return row && spanOf(row);
  }

  /** Call this before the row changes. */
  drop(key: Uint8Array, knownHash?: number): void {
    if (this.#logs.every(({ count }) => count === 0)) return;
    const hash = knownHash ?? hashOf(key);
    // The row's bytes stay counted until its log is evicted. At worst, that happens early.
    for (const log of this.#logs) log.forget(key, hash);
  }

  /** Takes over the rows that were just written to LMDB, including removals. They replace older cached rows. */
  adopt(written: RowLog): void {
    if (written.sizeBytes > this.#maxBytes) this.clear();
    else if (written.count < MIN_ADOPTED_ROWS) written.forEachRow((key, stored, hash) => this.#add(key, stored, hash));
    else this.#pushLog(written);
  }

  clear(): void {
    this.#logs = [new RowLog()];
  }

  #add(key: Uint8Array, row: Buffer | undefined, hash: number): void {
    const sizeBytes = ROW_BYTES + key.length + (row?.length ?? 0);
    if (sizeBytes > this.#maxBytes / 32) {
      this.drop(key, hash);
      return;
    }
    const newest = this.#logs[0] as RowLog;
    if (memoryOf(newest) + sizeBytes > this.#maxBytes / MAX_LOGS) this.#pushLog(new RowLog());
    (this.#logs[0] as RowLog).set(key, row, hash);
  }

  /** Puts the log in front, and keeps as many of the others as there is room for beside a full newest log. */
  #pushLog(newest: RowLog): void {
    let leftBytes = this.#maxBytes - Math.max(memoryOf(newest), this.#maxBytes / MAX_LOGS);
    const older = this.#logs.slice(0, MAX_LOGS - 1);
    const firstWithoutRoom = older.findIndex((log) => {
      leftBytes -= memoryOf(log);
      return leftBytes < 0;
    });
    this.#logs = [newest, ...(firstWithoutRoom < 0 ? older : older.slice(0, firstWithoutRoom))];
  }
}

const memoryOf = ({ sizeBytes, count }: RowLog): number => sizeBytes + ROW_BYTES * count;
