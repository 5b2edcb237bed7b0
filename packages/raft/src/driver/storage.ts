/**
 * Hard state (term and vote) and entries on disk, in one write-ahead log. Later records replace earlier ones:
 *
 *     hard state     1 | JSON
 *     entries        2 | first index u48 | entries      replaces everything from the first index on
 *     base           3 | JSON of position and membership    the log begins anew after an installed snapshot
 *
 * Nothing is cut in place, so a crash leaves a prefix of one order of events. Compaction writes the hard state again
 * before it drops segments, so that the newest one is never dropped.
 */
import { join } from "node:path";
import { messageOf } from "@coracle/base";
import type { Pace } from "@coracle/base/integrity";
import { type OpenWal, openWal, readIntactTail, WalError, type WalOptions } from "@coracle/wal";
import { sizeOf } from "../core/log.ts";
import { EMPTY_MEMBERSHIP } from "../core/membership.ts";
import type { HardState, LogEntry, Position, RestoredState, SnapshotMeta } from "../core/types.ts";
import { corrupt, RaftError } from "../errors.ts";
import { decodeEntries, encodeEntries } from "./codec.ts";
import { type LogRecord, LogReplay } from "./replay.ts";

export const LOG_FOLDER = "log";
const HARD_STATE_KIND = 1;
const ENTRIES_KIND = 2;
const BASE_KIND = 3;
const ENTRIES_HEAD_BYTES = 7;
/** What is read at once is decoded without yielding. */
const READ_BYTES = 1 << 20;
const REWRITTEN_RECORD_BYTES = 1 << 20;

export class Storage {
  readonly #wal: OpenWal;
  readonly #dir: string;
  /** Which record holds the entries from `first` on; oldest first. */
  #positions: { readonly first: number; readonly record: number }[] = [];

  private constructor(wal: OpenWal, dir: string) {
    this.#dir = dir;
    this.#wal = wal;
  }

  static async open(
    dir: string,
    segmentBytes: number,
    onFull: (isFull: boolean) => void,
    onTornTail: (file: string, lastRecord: number) => void = () => {},
    onMissing?: WalOptions["onMissing"],
  ): Promise<Storage> {
    const options = { dir: join(dir, LOG_FOLDER), segmentBytes, onFull, onTornTail, ...(onMissing && { onMissing }) };
    const wal = await openWal(options).catch((error: unknown) => {
      throw storageFailure(error);
    });
    return new Storage(wal, options.dir);
  }

  get isEmpty(): boolean {
    return this.#wal.lastIndex === 0;
  }

  get sizeBytes(): number {
    return this.#wal.sizeBytes;
  }

  get missingFile(): string | undefined {
    return this.#wal.missingFile;
  }

  /** Reads the log after `snapshot`, which is the current state. Rejects with RaftError `corrupt`. */
  async recover(snapshot: SnapshotMeta | undefined): Promise<RestoredState & { readonly isLogDiscarded: boolean }> {
    const replay = new LogReplay();
    for (let record = this.#wal.firstIndex; record <= this.#wal.lastIndex;) {
      const records = await this.#wal.read(record, READ_BYTES).catch((error: unknown) => {
        throw storageFailure(error);
      });
      for (const bytes of records) this.#replay(replay, record++, bytes);
    }
    try {
      return replay.result(snapshot ?? { index: 0, term: 0, membership: EMPTY_MEMBERSHIP });
    } catch (error) {
      throw corrupt({ file: this.#dir, problem: messageOf(error) });
    }
  }

  #replay(replay: LogReplay, record: number, bytes: Uint8Array): void {
    try {
      const decoded = decodeRecord(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
      replay.add(decoded);
      const first = decoded.entries?.[0]?.index;
      if (first !== undefined) this.#recordPosition(first, record);
    } catch (cause) {
      throw corrupt({ file: this.#dir, problem: `record ${record} does not fit: ${messageOf(cause)}` });
    }
  }

  /** Writes are done in the order of the calls. Resolves once this one is durable. */
  async append(
    hardState: HardState | undefined,
    base: SnapshotMeta | undefined,
    entries: readonly LogEntry[],
  ): Promise<void> {
    const records: Uint8Array[] = [];
    if (base) records.push(jsonRecord(BASE_KIND, base));
    if (hardState) records.push(jsonRecord(HARD_STATE_KIND, hardState));
    const first = entries[0]?.index;
    if (first !== undefined) {
      this.#recordPosition(first, this.#wal.lastIndex + records.length + 1);
      const bytes = encodeEntries(entries, ENTRIES_HEAD_BYTES);
      bytes.writeUIntBE(first, bytes.writeUInt8(ENTRIES_KIND, 0), 6);
      records.push(bytes);
    }
    await this.#wal.append(records).catch((error: unknown) => {
      throw storageFailure(error);
    });
  }

  #recordPosition(first: number, record: number): void {
    while ((this.#positions.at(-1)?.first ?? 0) >= first) this.#positions.pop();
    this.#positions.push({ first, record });
  }

  /** Drops, in whole segments, records that are needed only for entries up to `index`. */
  async compact(index: number, hardState: HardState): Promise<void> {
    const firstKept = this.#positions.findLast((position) => position.first <= index + 1);
    if (!firstKept) return;
    await this.append(hardState, undefined, []);
    await this.#wal.dropBefore(firstKept.record);
    this.#positions = this.#positions.filter((position) => position.record >= firstKept.record);
  }

  /** Writes the whole log into a new segment, and drops all others. Later appends come after it. */
  async rewrite(hardState: HardState, base: SnapshotMeta, entries: readonly LogEntry[]): Promise<void> {
    const first = this.#wal.lastIndex + 1;
    this.#positions = [];
    await Promise.all([
      this.#wal.roll(),
      this.append(hardState, base, []),
      ...Array.from(inRecords(entries), (part) => this.append(undefined, undefined, part)),
    ]);
    await this.#wal.dropBefore(first);
  }

  scrub(pace: Pace): Promise<void> {
    return this.#wal.scrub(pace);
  }

  close(): Promise<void> {
    return this.#wal.close();
  }
}

/** Where a damaged log ended, if the damage lies before its last entry. Changes nothing. */
export async function readLogEnd(dir: string): Promise<Position | undefined> {
  for (const record of (await readIntactTail(join(dir, LOG_FOLDER))).reverse()) {
    const { entries, base } = decodeRecord(record);
    const last = entries?.at(-1) ?? base;
    if (last) return { index: last.index, term: last.term };
  }
  return undefined;
}

function* inRecords(entries: readonly LogEntry[]): Iterable<readonly LogEntry[]> {
  for (let start = 0, end = 0; start < entries.length; start = end) {
    for (let bytes = 0; end < entries.length && bytes < REWRITTEN_RECORD_BYTES; end++)
      bytes += sizeOf(entries[end] as LogEntry);
    yield entries.slice(start, end);
  }
}

function jsonRecord(kind: number, value: object): Buffer {
  return Buffer.concat([Buffer.of(kind), Buffer.from(JSON.stringify(value))]);
}

function decodeRecord(record: Buffer): LogRecord {
  const kind = record.readUInt8(0);
  if (kind === ENTRIES_KIND) return { entries: decodeEntries(record, ENTRIES_HEAD_BYTES, record.readUIntBE(1, 6)) };
  const value: unknown = JSON.parse(record.toString("utf8", 1));
  if (kind === HARD_STATE_KIND) return { hardState: value as HardState };
  if (kind === BASE_KIND) return { base: value as SnapshotMeta };
  throw new RangeError(`an unknown kind ${kind}`);
}

export function storageFailure(error: unknown): RaftError {
  if (error instanceof RaftError) return error;
  const code =
    error instanceof WalError && (error.code === "corrupt" || error.code === "locked") ? error.code : "failed";
  return new RaftError(code, messageOf(error), { cause: error });
}
