/**
 * One file of the write-ahead log: a 16-byte header (magic, first index), then records (record.ts), then zeros. The
 * zeros are preallocated, to make syncs cheaper and to let appends go on when the disk fills up. A sparse index in
 * memory maps some records to their offsets, and reads walk forward from the nearest one.
 */
import assert from "node:assert/strict";
import { constants, fstatSync, statSync } from "node:fs";
import { type FileHandle, open, rm, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { isNoSpace } from "@coracle/base";
import { replaceFile } from "@coracle/base/files";
import { corrupt } from "./errors.ts";
import { type EncodedRecords, RECORD_HEADER_BYTES, readHeader, readIndex, verifyRecord, writeIndex } from "./record.ts";
import { INDEX_INTERVAL_BYTES, type IndexEntry, scanSegment } from "./scan.ts";
import { writeAll, writeSome } from "./write.ts";

const magic = Buffer.from("CORACLE1", "latin1");
const SEGMENT_HEADER_BYTES = 16;
const COPY_BYTES = 1 << 20;
/** The distance between the entries of a thinned index. A log of 100 GB then has 10 MB of them. */
const THIN_INTERVAL_BYTES = 512 << 10;

/**
 * With this flag, a write is durable when it returns. Writing and syncing are one call, and so one trip to a thread
 * instead of two. Only on Linux: on macOS the flag does not flush the drive's own cache, while Node's datasync does
 * (F_FULLFSYNC).
 */
const DURABLE_WRITES = process.platform === "linux" ? constants.O_DSYNC : 0;
const CREATE = constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC | DURABLE_WRITES;
const OPEN = constants.O_RDWR | DURABLE_WRITES;

/**
 * The file is zero-filled ahead of the records by as many bytes as it holds, within these limits. A write into
 * allocated space changes no file system metadata, so its sync need not wait for the file system's shared journal.
 */
const PREALLOCATE_MIN_BYTES = 4096;
const PREALLOCATE_MAX_BYTES = 256 << 10;
/** After a batch of this size, zeros ahead would hardly last for the next one, and every byte would be written twice. */
const LARGE_BATCH_BYTES = PREALLOCATE_MAX_BYTES / 2;
/**
 * Zeros at the end that no record may take. On a full disk, the log can only shrink by beginning a new segment. These
 * bytes are freed for that segment's header, so they cover at least one whole file system block.
 */
const SPARE_BYTES = 8192;

/** Never written to, so it takes no memory. */
const ZEROS = Buffer.alloc(2 << 20);
const zeros = (length: number): Buffer => (length > ZEROS.length ? Buffer.alloc(length) : ZEROS.subarray(0, length));

const aheadBytesAt = (end: number): number => Math.min(Math.max(end, PREALLOCATE_MIN_BYTES), PREALLOCATE_MAX_BYTES);

const segmentName = (firstIndex: number): string => `${firstIndex.toString(16).padStart(14, "0")}.wal`;
const firstIndexOf = (path: string): number => Number.parseInt(basename(path), 16);

export function headerOf(firstIndex: number): Buffer {
  const header = Buffer.alloc(SEGMENT_HEADER_BYTES);
  header.set(magic);
  writeIndex(header, firstIndex, 8);
  return header;
}

export class Segment {
  readonly firstIndex: number;
  readonly path: string;
  /** Offset where the last record ends. */
  end: number;
  /** Index of the next record. */
  nextIndex: number;
  /** Whether `recover` found other bytes than zeros after the records. `trim` must then come before any append. */
  isTorn = false;
  #file: FileHandle;
  #inode: number;
  #sparseIndex: IndexEntry[];
  #isThin = false;
  /** Size of the file. Everything after the records is zeros. */
  #fileBytes: number;
  /** Bytes of zeros to keep after the records at all times. */
  readonly #reserveBytes: number;
  #wasShortOfSpace = false;
  /** False from `openUnscanned` until `scan` has built the sparse index and found the end of the records. */
  #isScanned = true;
  #scanning: Promise<void> | undefined;

  private constructor(
    file: FileHandle,
    path: string,
    firstIndex: number,
    nextIndex: number,
    end: number,
    sparseIndex: IndexEntry[],
    fileBytes: number,
    reserveBytes: number,
  ) {
    this.#file = file;
    this.#inode = fstatSync(file.fd).ino;
    this.path = path;
    this.firstIndex = firstIndex;
    this.nextIndex = nextIndex;
    this.end = end;
    this.#sparseIndex = sparseIndex;
    this.#fileBytes = fileBytes;
    this.#reserveBytes = reserveBytes;
  }

  static async create(dir: string, firstIndex: number, reserveBytes = 0): Promise<Segment> {
    const path = join(dir, segmentName(firstIndex));
    const file = await open(path, CREATE, 0o600);
    const header = headerOf(firstIndex);
    try {
      await file.write(header, 0, header.length, 0);
      await file.sync();
    } catch (error) {
      await file.close();
      // Remove the incomplete segment: with others after it, it would count as damage.
      await rm(path, { force: true });
      throw error;
    }
    return new Segment(
      file,
      path,
      firstIndex,
      firstIndex,
      SEGMENT_HEADER_BYTES,
      [],
      SEGMENT_HEADER_BYTES,
      reserveBytes,
    );
  }

  /**
   * Opens an existing segment, which may have a torn tail if `mayBeTorn` (for the last one). Other damage rejects with
   * `corrupt`. Resolves with undefined if a crash interrupted the creation of the file.
   */
  static async recover(path: string, mayBeTorn: boolean, reserveBytes = 0): Promise<Segment | undefined> {
    const file = await open(path, OPEN);
    try {
      return await Segment.#recover(file, path, mayBeTorn, reserveBytes);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** Opens a segment without reading it. The file at `nextPath` follows it, so it is complete. */
  static async openUnscanned(path: string, nextPath: string, reserveBytes = 0): Promise<Segment> {
    const { size } = await stat(path);
    const file = await open(path, OPEN);
    const segment = new Segment(file, path, firstIndexOf(path), firstIndexOf(nextPath), size, [], size, reserveBytes);
    segment.#isScanned = false;
    return segment;
  }

  /** Reads, checks and indexes a segment from `openUnscanned`, once. Rejects with `corrupt`. */
  async scan(): Promise<void> {
    if (this.#isScanned) return;
    this.#scanning ??= this.#readAt(0, this.end).then((bytes) => {
      const { nextIndex, end, sparseIndex, tail } = scanSegment(bytes, SEGMENT_HEADER_BYTES, this.firstIndex);
      if (tail !== "clean" || nextIndex !== this.nextIndex)
        throw corrupt(this.path, `record ${nextIndex} is unreadable, or a segment file is missing after it`, end);
      [this.end, this.#sparseIndex, this.#isScanned] = [end, sparseIndex, true];
      this.thinIndex();
    });
    await this.#scanning;
  }

  /** For a segment that is rarely read: trades memory for longer reads. */
  thinIndex(): void {
    const kept: IndexEntry[] = [];
    for (const entry of this.#sparseIndex)
      if (entry.offset - (kept.at(-1)?.offset ?? -THIN_INTERVAL_BYTES) >= THIN_INTERVAL_BYTES) kept.push(entry);
    [this.#sparseIndex, this.#isThin] = [kept, true];
  }

  static async #recover(
    file: FileHandle,
    path: string,
    mayBeTorn: boolean,
    reserveBytes: number,
  ): Promise<Segment | undefined> {
    const bytes = await file.readFile();
    // A power loss may keep the file's size, but not its bytes. It grows only after the header is durable.
    const hasNoHeader = bytes.length < SEGMENT_HEADER_BYTES || bytes.equals(Buffer.alloc(SEGMENT_HEADER_BYTES));
    if (hasNoHeader && mayBeTorn) {
      await file.close();
      return undefined;
    }
    if (hasNoHeader || !bytes.subarray(0, magic.length).equals(magic))
      throw corrupt(path, "it does not begin as a log segment", 0);
    const firstIndex = readIndex(bytes, 8);
    if (basename(path) !== segmentName(firstIndex)) throw corrupt(path, "its name and its first index differ", 8);
    const scan = scanSegment(bytes, SEGMENT_HEADER_BYTES, firstIndex);
    if (scan.tail === "corrupt" || (scan.tail === "torn" && !mayBeTorn))
      throw corrupt(path, `record ${scan.nextIndex} is unreadable although it had been acknowledged`, scan.end);
    const segment = new Segment(
      file,
      path,
      firstIndex,
      scan.nextIndex,
      scan.end,
      scan.sparseIndex,
      bytes.length,
      reserveBytes,
    );
    segment.isTorn = scan.tail === "torn";
    return segment;
  }

  /** Appends encoded records, and resolves once they are durable. If it rejects, the segment's end is unchanged. */
  async append(batch: EncodedRecords): Promise<void> {
    assert(this.#isScanned && !this.isTorn, "records are appended only to a clean end");
    const end = this.end + batch.sizeBytes;
    const fits = end + this.#reserveBytes + SPARE_BYTES <= this.#fileBytes;
    await (fits ? writeAll(this.#file.fd, batch.parts, this.end) : this.#growWith(batch));
    if (DURABLE_WRITES === 0) await this.#file.datasync();
    for (const { length } of batch.payloads) this.#advance(RECORD_HEADER_BYTES + length);
  }

  /** Writes the records and the zeros after them with one sync. If space is short, it makes sure of the zeros first. */
  async #growWith(batch: EncodedRecords): Promise<void> {
    const end = this.end + batch.sizeBytes;
    // A reserve lies between the records and the new zeros.
    if (this.#reserveBytes === 0 && !this.#wasShortOfSpace) {
      const padding = zeros(SPARE_BYTES + (batch.sizeBytes < LARGE_BATCH_BYTES ? aheadBytesAt(end) : 0));
      this.#wasShortOfSpace = (await this.#writeWhatFits([...batch.parts, padding])) < batch.sizeBytes + padding.length;
      // The part that was written may have taken the spare bytes, so it is zeroed again.
      this.#fileBytes = this.#wasShortOfSpace ? this.end : end + padding.length;
      if (!this.#wasShortOfSpace) return;
    }
    await this.#preallocate(end);
    await writeAll(this.#file.fd, batch.parts, this.end);
  }

  /** Resolves with how many bytes were written after the last record. */
  #writeWhatFits(parts: readonly Uint8Array[]): Promise<number> {
    return writeSome(this.#file.fd, parts, this.end).catch((error) => (isNoSpace(error) ? 0 : Promise.reject(error)));
  }

  /**
   * Fills the file with zeros ahead of the records, for speed and for the reserve. If the disk is too full for all of
   * that, it rejects only if records up to `needed` would not fit.
   */
  async #preallocate(needed: number): Promise<void> {
    const from = this.#fileBytes;
    const to = needed + this.#reserveBytes + SPARE_BYTES + aheadBytesAt(needed);
    this.#fileBytes = to;
    await writeAll(this.#file.fd, [zeros(to - from)], from).catch(async (error: unknown) => {
      // Record the file's real size, so that the next append tries again to fill the reserve.
      this.#fileBytes = (await this.#file.stat()).size;
      if (needed > this.end && needed + SPARE_BYTES > this.#fileBytes) throw error;
    });
  }

  /** Allocates the reserve, or as much of it as there is space for, before the first record needs it. */
  async reserve(): Promise<void> {
    if (this.#reserveBytes > 0) await this.#preallocate(this.end);
  }

  /** Durably cuts the file after its records, removing preallocated space and the remains of a failed append. */
  async trim(): Promise<void> {
    await this.#file.truncate(this.end);
    await this.#file.sync();
    this.isTorn = false;
    this.#fileBytes = this.end;
  }

  sync(): Promise<void> {
    return this.#file.datasync();
  }

  /** Returns as many payloads from index `from` on as fit into `maxBytes`, but at least one. */
  async read(from: number, maxBytes: number): Promise<Uint8Array[]> {
    if (!this.#isScanned) await this.scan();
    const start = await this.#offsetOf(from);
    let window = await this.#readAt(start, maxBytes + RECORD_HEADER_BYTES);
    const firstBytes = RECORD_HEADER_BYTES + (readHeader(window, 0)?.length ?? 0);
    if (firstBytes > window.length) window = await this.#readAt(start, firstBytes);
    const payloads: Uint8Array[] = [];
    for (let at = 0; from + payloads.length < this.nextIndex;) {
      const end = at + RECORD_HEADER_BYTES + (readHeader(window, at)?.length ?? window.length);
      if (end > window.length && payloads.length > 0) break;
      const header = verifyRecord(window, at, from + payloads.length);
      if (!header) throw corrupt(this.path, `record ${from + payloads.length} is unreadable`, start + at);
      payloads.push(window.subarray(at + RECORD_HEADER_BYTES, end));
      at = end;
    }
    return payloads;
  }

  /** Removes every record after `index`; resolves once that is durable. */
  async truncateAfter(index: number): Promise<void> {
    this.end = await this.#offsetOf(index + 1);
    this.nextIndex = index + 1;
    this.#sparseIndex = this.#sparseIndex.filter((entry) => entry.index <= index);
    await this.trim();
  }

  /** Whether `path` still names the open file. Synchronous, because that costs less than the trip to another thread. */
  isInPlace(): boolean {
    return statSync(this.path, { throwIfNoEntry: false })?.ino === this.#inode;
  }

  /** Durably copies the open file to `path`, and goes on with the copy. No write may run meanwhile. */
  async rewrite(): Promise<void> {
    await replaceFile(this.path, async (copy) => {
      for (let at = 0; at < this.end; at += COPY_BYTES) await copy.writeFile(await this.#readAt(at, COPY_BYTES));
    });
    const old = this.#file;
    this.#file = await open(this.path, OPEN);
    this.#inode = fstatSync(this.#file.fd).ino;
    this.#fileBytes = this.end;
    await old.close();
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** The nearest entry of the sparse index at or before `index`. */
  #indexEntryBefore(index: number): IndexEntry {
    let low = 0;
    let high = this.#sparseIndex.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#sparseIndex[middle] as IndexEntry).index <= index) low = middle + 1;
      else high = middle;
    }
    return this.#sparseIndex[low - 1] ?? { index: this.firstIndex, offset: SEGMENT_HEADER_BYTES };
  }

  /** Finds a record's offset. The sparse index is so dense that one read from the nearest entry reaches the record. */
  async #offsetOf(index: number): Promise<number> {
    if (index === this.nextIndex) return this.end;
    const entry = this.#indexEntryBefore(index);
    const maxDistance = INDEX_INTERVAL_BYTES + (this.#isThin ? THIN_INTERVAL_BYTES : 0);
    const window = await this.#readAt(entry.offset, maxDistance + RECORD_HEADER_BYTES);
    let at = 0;
    for (let passed = entry.index; passed < index; passed++) {
      const header = readHeader(window, at);
      if (!header) throw corrupt(this.path, `record ${passed} is unreadable`, entry.offset + at);
      at += RECORD_HEADER_BYTES + header.length;
    }
    return entry.offset + at;
  }

  #advance(recordBytes: number): void {
    if (this.end - (this.#sparseIndex.at(-1)?.offset ?? -INDEX_INTERVAL_BYTES) >= INDEX_INTERVAL_BYTES)
      this.#sparseIndex.push({ index: this.nextIndex, offset: this.end });
    this.end += recordBytes;
    this.nextIndex += 1;
  }

  async #readAt(offset: number, size: number): Promise<Buffer> {
    const buffer = Buffer.allocUnsafe(Math.min(size, this.end - offset));
    const { bytesRead } = await this.#file.read(buffer, 0, buffer.length, offset);
    return buffer.subarray(0, bytesRead);
  }
}
