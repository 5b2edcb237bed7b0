/**
 * A standby's copy on the volume: a snapshot, and the source's entries after it in a log. Invariants:
 *
 * 1. Record N + 1 of the log is entry N: its term, then its command. A log's first number is 1, and a base may be at 0.
 * 2. The log has the record of the snapshot's last entry, since a snapshot does not tell its term.
 * 3. The snapshot is replaced as a whole, never by one that is ahead of the durable log.
 *
 * @format whitewater: `install-standby/`
 * A standby's data: a `snapshot` and a `log/`. Record N + 1 of `log/` contains the term (a double) and command of the
 * source store's entry N.
 * @since 0.4.0: the folder, which older releases ignore.
 */
import { createReadStream } from "node:fs";
import { rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BackupError, counted } from "@coracle/backup";
import type { Chunks, Position } from "@coracle/backup/archive";
import { replaceFile, syncPath } from "@coracle/base/files";
import { createPace, damageIn } from "@coracle/base/integrity";
import { type OpenWal, openWal } from "@coracle/wal";
import { messageOf, systemCode } from "../../errors.ts";
import { framesOf } from "../../store/frames.ts";
import type { ReplayedEntry } from "../replay.ts";

const TERM_BYTES = 8;
/** The log's own header of a record, roughly. */
const RECORD_BYTES = TERM_BYTES + 24;
const SEGMENT_BYTES = 4 << 20;
const READ_BYTES = 1 << 20;

const snapshotIn = (dir: string): string => join(dir, "snapshot");
const logIn = (dir: string): string => join(dir, "log");

export const logBytesOf = (entries: readonly ReplayedEntry[]): number =>
  entries.reduce((sum, { data }) => sum + RECORD_BYTES + data.length, 0);

export const damaged = (problem: string, cause?: unknown): BackupError =>
  new BackupError("damaged", `The standby's copy is damaged: ${problem}.`, { cause });

/** Returns other errors as they are. */
export function asDamage(error: unknown): unknown {
  const damage = damageIn(error);
  if (damage) return damaged(`${damage.file}: ${damage.problem}`, error);
  return ["bad-snapshot", "ENOENT", "EIO"].includes(systemCode(error) ?? "") ? damaged(messageOf(error), error) : error;
}

/** Opens the file only once it is read. */
export async function* readSnapshot(dir: string, signal?: AbortSignal): Chunks {
  yield* createReadStream(snapshotIn(dir), { signal, highWaterMark: READ_BYTES });
}

/** Resolves with its size. */
export async function writeSnapshot(dir: string, chunks: Chunks, signal: AbortSignal): Promise<number> {
  await replaceFile(snapshotIn(dir), (handle) => writeFile(handle, chunks, { signal }));
  return snapshotBytesIn(dir);
}

export const snapshotBytesIn = async (dir: string): Promise<number> => (await stat(snapshotIn(dir))).size;

/** Removes what a crash has left of a snapshot, and resolves with the index of the whole one. */
export async function snapshotIndexIn(dir: string, onUnknown: () => void): Promise<number> {
  await rm(`${snapshotIn(dir)}.new`, { force: true });
  for await (const { totals } of framesOf(readSnapshot(dir), onUnknown)) if (totals) return totals.index;
  throw damaged("its snapshot is empty");
}

export class CopyFiles {
  readonly #dir: string;
  readonly #wal: OpenWal;
  /** What a snapshot that is under way has taken of the disk. */
  draftBytes = 0;

  /** An append to a full disk rejects, so that the agent learns of it. */
  static async open(dir: string): Promise<CopyFiles> {
    const wal = await openWal({ dir: logIn(dir), segmentBytes: SEGMENT_BYTES });
    wal.stopRetrying();
    return new CopyFiles(dir, wal);
  }

  /** Gives a base backup its log. */
  static async begin(dir: string, base: Position): Promise<void> {
    await rm(logIn(dir), { recursive: true, force: true });
    const files = await CopyFiles.open(dir);
    try {
      await files.#wal.reset(base.index + 1);
      await files.append([{ ...base, data: new Uint8Array() }]);
    } finally {
      await files.close();
    }
    await syncPath(dir);
  }

  private constructor(dir: string, wal: OpenWal) {
    this.#dir = dir;
    this.#wal = wal;
  }

  /** Yields batches, beginning with the entry at `index`. */
  async *entriesFrom(index: number): AsyncIterable<readonly ReplayedEntry[]> {
    if (index + 1 < this.#wal.firstIndex || index + 1 > this.#wal.lastIndex)
      throw damaged(`its log lacks entry ${index}, at which its snapshot ends`);
    for (let next = index; next < this.#wal.lastIndex;) {
      const records = await this.#wal.read(next + 1, READ_BYTES);
      if (records.length === 0) throw damaged(`its log lacks entry ${next}`);
      yield records.map((record) => entryOf(next++, record));
    }
  }

  /** Resolves once they are durable. */
  async append(entries: readonly ReplayedEntry[]): Promise<void> {
    await this.#wal.append(entries.map(recordOf));
  }

  /** Resolves with the snapshot's size. Entries may be appended meanwhile. */
  async compact(snapshot: { readonly index: number; readonly chunks: Chunks }, signal: AbortSignal): Promise<number> {
    const chunks = counted(snapshot.chunks, (bytes) => {
      this.draftBytes += bytes;
    });
    const sizeBytes = await writeSnapshot(this.#dir, chunks, signal).finally(() => {
      this.draftBytes = 0;
    });
    await this.#wal.dropBefore(snapshot.index + 1);
    return sizeBytes;
  }

  /** Reads all files again, and checks their checksums. */
  async scrub(signal: AbortSignal): Promise<void> {
    for await (const _ of framesOf(readSnapshot(this.#dir, signal)));
    await this.#wal.scrub(createPace(1, signal));
  }

  close(): Promise<void> {
    return this.#wal.close();
  }
}

function recordOf({ epoch, data }: ReplayedEntry): Buffer {
  const record = Buffer.allocUnsafe(TERM_BYTES + data.length);
  record.writeDoubleBE(epoch);
  record.set(data, TERM_BYTES);
  return record;
}

const entryOf = (index: number, record: Uint8Array): ReplayedEntry => ({
  index,
  epoch: new DataView(record.buffer, record.byteOffset).getFloat64(0),
  data: record.subarray(TERM_BYTES),
});
