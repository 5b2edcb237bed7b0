/**
 * Raft itself does not need to store the commit index. But with it, a restarted member can refuse a leader that lacks
 * committed entries, and notices when its log is too short. It never runs ahead of the durable log, so an old or
 * unreadable mark only knows less, and writes need no sync.
 *
 * @format whitewater: `raft/committed`
 * The last commit index that this member knows: `crc32 u32 | index u48 | flags u8`.
 * @since 0.2.0: the file, which older releases ignore.
 */
import { constants, writeSync } from "node:fs";
import { type FileHandle, open, readFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { isNoSpace } from "@coracle/base";

export const MARK_FILE = "committed";
const MARK_BYTES = 11;
const IS_ALONE = 1;
const HAS_DIVERGED = 2;

export interface Mark {
  readonly index: number;
  /** Whether the group has no other member to copy from. */
  readonly isAlone: boolean;
  readonly hasDiverged: boolean;
}

export async function readMark(dir: string): Promise<Mark | undefined> {
  const bytes = await readFile(join(dir, MARK_FILE)).catch(() => undefined);
  if (!bytes || bytes.length < MARK_BYTES) return undefined;
  if (bytes.readUInt32BE(0) !== crc32(bytes.subarray(4, MARK_BYTES))) return undefined;
  const flags = bytes.readUInt8(10);
  return { index: bytes.readUIntBE(4, 6), isAlone: (flags & IS_ALONE) > 0, hasDiverged: (flags & HAS_DIVERGED) > 0 };
}

export class CommitMark {
  readonly #file: FileHandle;
  readonly #bytes = Buffer.alloc(MARK_BYTES);
  readonly #content = this.#bytes.subarray(4);
  #written: Mark | undefined;

  private constructor(file: FileHandle) {
    this.#file = file;
  }

  /** Resolves with undefined if the disk is too full to create the file. */
  static async open(dir: string): Promise<CommitMark | undefined> {
    try {
      return new CommitMark(await open(join(dir, MARK_FILE), constants.O_RDWR | constants.O_CREAT, 0o600));
    } catch (error) {
      if (isNoSpace(error)) return undefined;
      throw error;
    }
  }

  /** Synchronous, because a write to the page cache costs less than the trip to another thread. */
  write(mark: Mark): void {
    const { index, isAlone, hasDiverged } = mark;
    const written = this.#written;
    if (written?.index === index && written.isAlone === isAlone && written.hasDiverged === hasDiverged) return;
    this.#content.writeUIntBE(index, 0, 6);
    this.#content.writeUInt8((isAlone ? IS_ALONE : 0) | (hasDiverged ? HAS_DIVERGED : 0), 6);
    this.#bytes.writeUInt32BE(crc32(this.#content));
    try {
      writeSync(this.#file.fd, this.#bytes, 0, MARK_BYTES, 0);
      this.#written = mark;
    } catch {
      // The older mark is still true.
    }
  }

  sync(): Promise<void> {
    return this.#file.datasync();
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
