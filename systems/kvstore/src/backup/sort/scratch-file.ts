/** A temporary file without a name, so that a killed process leaves none of the data behind. */
import { randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, statfsSync, unlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { KvStoreError } from "../../errors.ts";

/** The disk may be a member's, so this much of it stays free, or at least this share. */
const SPARED = { bytes: 2 ** 30, share: 1 / 4 };
/** Its files count towards the memory limit. */
const TMPFS = 0x01021994;

function spareBytesIn(dir: string): number {
  const { type, bavail, blocks, bsize } = statfsSync(dir);
  return type === TMPFS ? 0 : bavail * bsize - Math.min(SPARED.bytes, blocks * bsize * SPARED.share);
}

export class ScratchFile implements Disposable {
  readonly #dir: string;
  readonly #file: number;
  #sizeBytes = 0;

  private constructor(dir: string) {
    const path = join(dir, `.kvstore-sort-${randomUUID()}`);
    this.#dir = dir;
    this.#file = openSync(path, "wx+", 0o600);
    unlinkSync(path);
  }

  /** In the first of the folders that can be written, and has room for the expected size. */
  static open(dirs: readonly string[], expectedBytes: number): ScratchFile | undefined {
    for (const dir of dirs)
      try {
        if (spareBytesIn(dir) > expectedBytes) return new ScratchFile(dir);
      } catch {
        // The caller can do without.
      }
    return undefined;
  }

  /** Returns a function that reads the bytes again; undefined if the disk does not take them. */
  append(bytes: Buffer): (() => Buffer) | undefined {
    try {
      if (spareBytesIn(this.#dir) < bytes.length) return undefined;
      writeFileSync(this.#file, bytes);
    } catch {
      return undefined;
    }
    const [offset, length, checksum] = [this.#sizeBytes, bytes.length, crc32(bytes)];
    this.#sizeBytes += length;
    return () => this.#read(offset, length, checksum);
  }

  #read(offset: number, length: number, checksum: number): Buffer {
    const bytes = Buffer.alloc(length);
    readSync(this.#file, bytes, 0, length, offset);
    if (crc32(bytes) === checksum) return bytes;
    throw new KvStoreError("failed", `The disk of ${this.#dir} has returned other bytes than were written to it.`);
  }

  [Symbol.dispose](): void {
    closeSync(this.#file);
  }
}
