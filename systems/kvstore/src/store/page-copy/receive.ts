/**
 * Writes a page copy to a new data file in a folder of its own. The file gets its meta pages only once all of it is
 * scrubbed, and then takes the data file's name. So no crash leaves half a copy in use.
 *
 * @format kvstore: `state/incoming/`
 * An unfinished page copy, which the next start removes.
 * @since 0.4.0: older releases ignore it, so delete it yourself after a downgrade.
 */
import { createReadStream } from "node:fs";
import { constants, type FileHandle, mkdir, open, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { dataFileIn, FIRST_PACKED_PAGE } from "@coracle/base/lmdb";
import { asDiskError } from "../lmdb/disk-errors.ts";
import type { CopyScrub } from "./copy-scrub.ts";
import { type CopyHeader, PIECE_BYTES, PieceWriter, readHeader } from "./pieces.ts";

/** Bounds the last sync, for which the sender waits, and what a power failure loses. */
const SYNC_BYTES = 64 * 1024 * 1024;
const HEADER_FILE = "header.json";

export const incomingDirIn = (dir: string): string => join(dir, "incoming");

export const removeIncoming = (dir: string): Promise<void> => rm(incomingDirIn(dir), { recursive: true, force: true });

/** Leaves a synced data file in `folder`. Rejects with `bad-snapshot` or `disk-full`, and keeps what it has written. */
export async function receivePages(folder: string, chunks: AsyncIterable<Uint8Array>, scrub: CopyScrub): Promise<void> {
  try {
    await mkdir(folder, { recursive: true });
    // Not truncated, since `resumed` may be reading it.
    await using file = await open(dataFileIn(folder), constants.O_WRONLY | constants.O_CREAT);
    let syncedBytes = 0;
    for await (const chunk of chunks)
      for (const part of scrub.read(chunk))
        if ("header" in part) await writeFile(join(folder, HEADER_FILE), part.header, { flush: true });
        else {
          await writeAt(file, part.pages, part.position);
          if (part.position < syncedBytes + SYNC_BYTES) continue;
          await file.datasync();
          syncedBytes = part.position;
        }
    await writeAt(file, scrub.end(), 0);
    await file.sync();
  } catch (error) {
    throw asDiskError(error, folder);
  }
}

async function writeAt(file: FileHandle, bytes: Buffer, position: number): Promise<void> {
  for (let at = 0; at < bytes.length;)
    at += (await file.write(bytes, at, bytes.length - at, position + at)).bytesWritten;
}

/** The header of the copy that was being received in the folder, if any. */
export const interruptedCopyIn = (folder: string): Promise<CopyHeader | undefined> =>
  readFile(join(folder, HEADER_FILE))
    .then(readHeader)
    .catch(() => undefined);

/**
 * The whole stream of that copy: the pieces that the folder has, and then the rest. Those are scrubbed again like the
 * others. If one has changed meanwhile, the checksum of the first new piece does not match.
 */
export async function* resumed(
  folder: string,
  header: CopyHeader,
  read: (fromByte: number) => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const pieces = new PieceWriter(header);
  const options = { start: FIRST_PACKED_PAGE * header.pageBytes, highWaterMark: PIECE_BYTES };
  let keptBytes = 0;
  for await (const pages of createReadStream(dataFileIn(folder), options)) {
    pieces.write(pages);
    for (const piece of pieces.take()) {
      keptBytes += piece.length;
      yield piece;
    }
  }
  yield* read(keptBytes);
}
