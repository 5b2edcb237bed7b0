/**
 * The file format of snapshots:
 *
 *     magic "CRAFTSN1" | head length u32 | head crc u32 | head: JSON of cluster, position, membership
 *     then chunks: length u32 | crc u32 | bytes; a chunk of length 0 is the end, whose crc is that of all chunks'
 *     checksums
 *
 * The file is sent to followers byte by byte, so a broken transfer can resume at an offset. The checksum at the end
 * tells two snapshots of the same position apart.
 */
import { type FileHandle, open } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { DamageError } from "@coracle/base/integrity";
import type { SnapshotMeta } from "../core/types.ts";
import { RaftError } from "../errors.ts";
import { syncPiecewise } from "./files.ts";

const MAGIC = Buffer.from("CRAFTSN1", "latin1");
const PREFIX_BYTES = MAGIC.length + 8;
const CHUNK_HEAD_BYTES = 8;
const CHUNK_BYTES = 256 << 10;
const MAX_HEAD_BYTES = 1 << 20;

export interface SnapshotHead extends SnapshotMeta {
  readonly clusterId: string;
}

/** Writes the whole snapshot. It is synced only incrementally, so the caller must do the final fsync. */
export async function writeSnapshot(
  file: Pick<FileHandle, "appendFile" | "datasync">,
  head: SnapshotHead,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  const json = Buffer.from(JSON.stringify(head));
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.set(MAGIC);
  prefix.writeUInt32BE(json.length, MAGIC.length);
  prefix.writeUInt32BE(crc32(json), MAGIC.length + 4);
  // `appendFile`, unlike `write`, never writes partially without an error.
  await file.appendFile(Buffer.concat([prefix, json]));
  let checksum = 0;
  const syncIfDue = syncPiecewise(file);
  for await (const chunk of chunks) {
    for (let offset = 0; offset < chunk.length; offset += CHUNK_BYTES) {
      const part = chunk.subarray(offset, offset + CHUNK_BYTES);
      const partHead = chunkHead(part.length, crc32(part));
      checksum = crc32(partHead.subarray(4), checksum);
      await file.appendFile(Buffer.concat([partHead, part]));
      await syncIfDue(part.length);
    }
  }
  await file.appendFile(chunkHead(0, checksum));
}

function chunkHead(length: number, checksum: number): Buffer {
  const head = Buffer.alloc(CHUNK_HEAD_BYTES);
  head.writeUInt32BE(length, 0);
  head.writeUInt32BE(checksum, 4);
  return head;
}

/** Reads the head. Throws RaftError `corrupt`. */
export async function readHead(path: string): Promise<SnapshotHead> {
  const reader = await Reader.open(path);
  try {
    return await reader.head();
  } finally {
    await reader.close();
  }
}

/** Yields the chunks of the state, each checked first. Throws RaftError `corrupt` with the position. */
export async function* readChunks(path: string): AsyncIterable<Uint8Array> {
  const reader = await Reader.open(path);
  try {
    await reader.head();
    for (let checksum = 0; ;) {
      const chunk = await reader.chunk(checksum);
      if (!chunk) break;
      checksum = chunk.checksum;
      yield chunk.bytes;
    }
    await reader.expectEnd();
  } finally {
    await reader.close();
  }
}

/** Checks the whole file without keeping any of it in memory. Throws RaftError `corrupt`. */
export async function checkSnapshot(path: string): Promise<void> {
  for await (const _ of readChunks(path));
}

/** Reads a file front to back in whole records. */
class Reader {
  readonly #path: string;
  readonly #file: FileHandle;
  #offset = 0;

  private constructor(path: string, file: FileHandle) {
    this.#path = path;
    this.#file = file;
  }

  static async open(path: string): Promise<Reader> {
    return new Reader(path, await open(path, "r"));
  }

  async head(): Promise<SnapshotHead> {
    const prefix = await this.#read(PREFIX_BYTES);
    const length = prefix.readUInt32BE(MAGIC.length);
    if (!prefix.subarray(0, MAGIC.length).equals(MAGIC) || length > MAX_HEAD_BYTES)
      throw this.#corruptError("no snapshot begins so");
    const json = await this.#read(length);
    if (crc32(json) !== prefix.readUInt32BE(MAGIC.length + 4)) throw this.#corruptError("its head is damaged");
    return JSON.parse(json.toString("utf8")) as SnapshotHead;
  }

  /** Returns undefined at the end. */
  async chunk(checksumBefore: number): Promise<{ readonly bytes: Buffer; readonly checksum: number } | undefined> {
    const head = await this.#read(CHUNK_HEAD_BYTES);
    const length = head.readUInt32BE(0);
    const checksum = head.readUInt32BE(4);
    if (length > CHUNK_BYTES) throw this.#corruptError("a chunk is too long");
    if (length === 0) {
      if (checksum !== checksumBefore) throw this.#corruptError("its end is damaged");
      return undefined;
    }
    const bytes = await this.#read(length);
    if (crc32(bytes) !== checksum) throw this.#corruptError("a chunk is damaged");
    return { bytes, checksum: crc32(head.subarray(4), checksumBefore) };
  }

  async expectEnd(): Promise<void> {
    const { bytesRead } = await this.#file.read(Buffer.alloc(1), 0, 1, this.#offset);
    if (bytesRead > 0) throw this.#corruptError("bytes follow its end");
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  async #read(length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(length);
    const { bytesRead } = await this.#file.read(bytes, 0, length, this.#offset);
    if (bytesRead < length) throw this.#corruptError("it ends too early");
    this.#offset += length;
    return bytes;
  }

  #corruptError(problem: string): RaftError {
    const cause = new DamageError({ file: this.#path, problem: `before byte ${this.#offset}, ${problem}` });
    return new RaftError("corrupt", `the snapshot ${this.#path} is damaged before byte ${this.#offset}: ${problem}`, {
      cause,
    });
  }
}
